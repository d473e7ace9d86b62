//! Why a command has failed, in words. kube's own text of an error has the whole response as Rust debug output.

use std::error::Error;

use super::{api_server::reason, terminal::CliError};

/// The message of a command that has ended with this error.
pub fn describe_failure(error: &(dyn Error + 'static)) -> String {
    match error.downcast_ref::<kube::Error>() {
        Some(error) => format!("the request to the cluster failed: {}", reason(error)),
        None => error.to_string(),
    }
}

/// For a request whose failure names what was to be read.
pub fn reading(what: &str) -> impl Fn(kube::Error) -> String {
    move |error| format!("failed to read {what}: {}", reason(&error))
}

/// For a write that the API server may deny: its own words then say why.
pub fn explain_denial(error: kube::Error) -> CliError {
    match error {
        kube::Error::Api(status) if status.is_forbidden() => status.message.into(),
        error => error.into(),
    }
}

pub fn has_code(error: &kube::Error, code: u16) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == code)
}
