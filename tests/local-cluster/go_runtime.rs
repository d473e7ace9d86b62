//! Settings of the Go runtime for the programs that tests start. They trade memory for CPU time, which limits the
//! suites on two cores.

/// For etcd and Kubernetes components: fewer garbage collections save a third of an API server's CPU time.
pub const SERVER: [(&str, &str); 2] = [("GOGC", "400"), ("GOMEMLIMIT", "4GiB")];

/// For kubectl, which usually exits within a second: saves half of its CPU time.
pub const CLIENT: [(&str, &str); 3] = [("GOGC", "off"), ("GOMEMLIMIT", "1GiB"), ("GOMAXPROCS", "1")];
