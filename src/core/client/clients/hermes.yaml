name: Hermes
readFrom: informalsystems/hermes 1.10.4
kind: Hermes
programs: [hermes]
namesakes: Programs
port: 3001
triedOn: RealProgram
killIsSafe: "crates/relayer/src/config.rs (1.13.3): with clear_on_start, it finds the waiting packets on the chains again"
