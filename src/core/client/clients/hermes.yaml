name: Hermes
readFrom: informalsystems/hermes 1.10.4
kind: Hermes
programs: [hermes]
namesakes: Programs
port: 3001
triedOn: RealProgram
