//! Which addresses may be polled. Policies name ports, never hosts; networks name URLs, but some addresses are forbidden.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use http::Uri;
use mainstay_core::signal::Unknown;
use mainstay_core::signal::text::excerpt;
use mainstay_resources::policy::PortName;
use reqwest::Url;

/// Which addresses the client may connect to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Neither loopback, nor link-local addresses, nor a cloud's metadata service.
    PodsOnly,
    /// Everything that is not on the deny list. For tests on loopback.
    Anywhere,
}

/// Why an address may not be polled.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Forbidden {
    /// The address is of a kind that is never a node's.
    #[error("{0} is {1}: Mainstay never connects to it")]
    Kind(IpAddr, &'static str),
    /// The address is on the deny list, such as the API server's.
    #[error("{0} is on the deny list: Mainstay never connects to it")]
    Denied(IpAddr),
    /// Not a valid URL, or one that is not allowed.
    #[error("\"{0}\" is not an http:// or https:// address with a host and without credentials")]
    Url(String),
    /// The name does not resolve, or only to forbidden addresses.
    #[error("{0} resolves to no allowed address{1}")]
    Name(String, String),
}

/// Metadata services outside the link-local range (169.254.169.254 is covered by that).
const METADATA: [IpAddr; 4] = [
    // Amazon and Google, IPv6.
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
    IpAddr::V6(Ipv6Addr::new(0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254)),
    // Azure's host agent and Alibaba.
    IpAddr::V4(Ipv4Addr::new(168, 63, 129, 16)),
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
];

/// Checks whether `ip` may be polled. An IPv4 address embedded in an IPv6 address is checked as IPv4.
pub fn permit(ip: IpAddr, reach: Reach, denied: &[IpAddr]) -> Result<(), Forbidden> {
    let plain = plain(ip);
    if denied.iter().any(|denied| denied.to_canonical() == plain) {
        return Err(Forbidden::Denied(ip));
    }
    match kind(plain) {
        Some(kind) if reach == Reach::PodsOnly => Err(Forbidden::Kind(ip, kind)),
        _ => Ok(()),
    }
}

/// Base URL, without a trailing slash, of a port of the pod with this IP.
pub fn probe_url(ip: IpAddr, port: u16, reach: Reach, denied: &[IpAddr]) -> Result<String, Unknown> {
    permit(ip, reach, denied).map_err(|why| Unknown::OurSide(why.to_string()))?;
    Ok(format!("http://{}", SocketAddr::new(ip, port)))
}

/// Resolves the port of a policy among the container ports that the target declares.
///
/// A number must be declared too, so that a policy cannot reach any listening port of a pod. Only a pod without
/// declared ports is polled at any given number, because declaring ports is optional in Kubernetes.
pub fn resolve_port(wanted: &PortName, declared: &[(Option<String>, u16)]) -> Result<u16, Unknown> {
    let found = match wanted {
        PortName::Number(number) if declared.is_empty() && *number > 0 => Some(*number),
        _ => declared.iter().find(|port| wanted.means(port)).map(|(_, port)| *port),
    };
    found.filter(|port| *port > 0).ok_or_else(|| Unknown::OurSide(no_such_port(wanted, declared)))
}

/// Parses a URL, and refuses forbidden ones. Host names are checked when they are resolved.
pub(super) fn parse(url: &str, reach: Reach, denied: &[IpAddr]) -> Result<Url, Forbidden> {
    let refuse = || Forbidden::Url(excerpt(url.as_bytes()));
    let parsed = Url::parse(url).map_err(|_| refuse())?;
    // A user name in a URL would be sent as an Authorization header.
    if !matches!(parsed.scheme(), "http" | "https") || !parsed.username().is_empty() || parsed.password().is_some()
    {
        return Err(refuse());
    }
    let host = parsed.host_str().ok_or_else(refuse)?;
    // An IP address is never resolved, so it is checked here.
    if let Ok(ip) = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>() {
        permit(ip, reach, denied)?;
    }
    Ok(parsed)
}

/// The same as [`parse`], but quick for the URLs of pods.
pub(super) fn parse_uri(url: &str, reach: Reach, denied: &[IpAddr]) -> Result<Uri, Forbidden> {
    let authority = url.strip_prefix("http://").and_then(|rest| rest.split('/').next());
    if let Some(pod) = authority.and_then(|authority| authority.parse::<SocketAddr>().ok()) {
        permit(pod.ip(), reach, denied)?;
        if let Ok(uri) = url.parse() {
            return Ok(uri);
        }
    }
    parse(url, reach, denied)?.as_str().parse().map_err(|_| Forbidden::Url(excerpt(url.as_bytes())))
}

/// The kind of a forbidden address; `None` if the address may be a node's.
fn kind(ip: IpAddr) -> Option<&'static str> {
    if METADATA.contains(&ip) {
        return Some("a metadata service");
    }
    if ip.is_unspecified() {
        return Some("unspecified");
    }
    if ip.is_loopback() {
        return Some("loopback");
    }
    if ip.is_multicast() {
        return Some("multicast");
    }
    match ip {
        IpAddr::V4(ip) if ip.is_link_local() => Some("link-local"),
        IpAddr::V6(ip) if ip.is_unicast_link_local() => Some("link-local"),
        // 0.0.0.0/8 is "this network"; Linux connects it to itself.
        IpAddr::V4(ip) if ip.is_broadcast() || ip.octets()[0] == 0 => Some("not a host"),
        _ => None,
    }
}

/// The IPv4 address embedded in an IPv6 address (mapped, or through NAT64), or the address itself.
fn plain(ip: IpAddr) -> IpAddr {
    match ip {
        IpAddr::V6(v6) => match v6.segments() {
            [0x64, 0xff9b, 0, 0, 0, 0, high, low] => {
                IpAddr::V4(Ipv4Addr::from_bits((u32::from(high) << 16) | u32::from(low)))
            }
            _ => ip.to_canonical(),
        },
        IpAddr::V4(_) => ip,
    }
}

fn no_such_port(wanted: &PortName, declared: &[(Option<String>, u16)]) -> String {
    let wanted = match wanted {
        PortName::Number(number) => number.to_string(),
        PortName::Name(name) => format!("\"{}\"", excerpt(name.as_bytes())),
    };
    if declared.is_empty() {
        return format!(
            "the target declares no container ports, so {wanted} cannot be resolved: use a port number"
        );
    }
    let known: Vec<_> = declared
        .iter()
        .map(|(name, port)| name.as_ref().map_or_else(|| port.to_string(), |name| format!("{name} ({port})")))
        .collect();
    format!("the target declares no container port {wanted}; it declares {}", excerpt(known.join(", ").as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn ports() -> Vec<(Option<String>, u16)> {
        vec![(Some("p2p".into()), 26656), (Some("rpc".into()), 26657), (None, 9090)]
    }

    #[test]
    fn forbidden_addresses_are_refused() {
        for forbidden in [
            "127.0.0.1",
            "127.8.8.8",
            "169.254.169.254",
            "0.0.0.0",
            "0.1.2.3",
            "224.0.0.1",
            "255.255.255.255",
            "168.63.129.16",
            "100.100.100.200",
            "::",
            "::1",
            "fe80::1",
            "ff02::1",
            "fd00:ec2::254",
            "::ffff:127.0.0.1",
            "::ffff:169.254.169.254",
            "64:ff9b::a9fe:a9fe",
        ] {
            let refused = permit(ip(forbidden), Reach::PodsOnly, &[]);
            assert!(matches!(refused, Err(Forbidden::Kind(..))), "{forbidden}: {refused:?}");
        }
        for allowed in ["10.0.0.7", "192.168.1.1", "172.16.0.1", "8.8.8.8", "fd12::7", "2001:db8::1"] {
            assert_eq!(permit(ip(allowed), Reach::PodsOnly, &[]), Ok(()), "{allowed}");
        }
    }

    #[test]
    fn denied_address_is_refused_in_every_notation() {
        let denied = [ip("10.96.0.1")];
        for written in ["10.96.0.1", "::ffff:10.96.0.1"] {
            assert!(probe_url(ip(written), 443, Reach::Anywhere, &denied).is_err(), "{written}");
        }
    }

    #[test]
    fn probe_url_has_the_address_of_the_pod() {
        assert_eq!(probe_url(ip("10.0.0.7"), 26657, Reach::PodsOnly, &[]), Ok("http://10.0.0.7:26657".into()));
        assert_eq!(probe_url(ip("fd12::7"), 26657, Reach::PodsOnly, &[]), Ok("http://[fd12::7]:26657".into()));
    }

    #[test]
    fn port_must_be_declared_by_the_target() {
        assert_eq!(resolve_port(&PortName::Name("rpc".into()), &ports()), Ok(26657));
        assert_eq!(resolve_port(&PortName::Number(9090), &ports()), Ok(9090));
        assert_eq!(
            resolve_port(&PortName::Number(22), &ports()).unwrap_err().to_string(),
            "could not ask: the target declares no container port 22; it declares p2p (26656), rpc (26657), 9090"
        );
        assert_eq!(
            resolve_port(&PortName::Name("http".into()), &ports()).unwrap_err().to_string(),
            "could not ask: the target declares no container port \"http\"; it declares p2p (26656), rpc (26657), 9090"
        );
    }

    #[test]
    fn port_number_is_accepted_if_no_ports_are_declared() {
        assert_eq!(resolve_port(&PortName::Number(26657), &[]), Ok(26657));
        assert!(resolve_port(&PortName::Name("rpc".into()), &[]).is_err());
        assert!(resolve_port(&PortName::Number(0), &[]).is_err());
    }

    /// Also addresses in unusual notation.
    #[test]
    fn only_plain_http_urls_are_parsed() {
        for refused in [
            "file:///etc/passwd",
            "gopher://host:70/",
            "http://user:secret@host/",
            "http://user@host/",
            "http://:secret@host/",
            "host:26657",
            "",
            "http://",
            "http://2130706433/",
            "http://0x7f.1/",
            "http://[::1]:80/",
            "http://169.254.169.254/latest/meta-data",
        ] {
            assert!(parse(refused, Reach::PodsOnly, &[]).is_err(), "{refused}");
        }
        assert!(parse("https://rpc.example.org/cosmos/status", Reach::PodsOnly, &[]).is_ok());
    }
}
