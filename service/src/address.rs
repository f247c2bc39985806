//! The addresses of nodes: an IP address or a host name, with a port.

use interregnum_host::names;
use nix::ifaddrs::getifaddrs;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::time::Duration;

/// The time after which a command uses the addresses that a service of this computer has stored.
const LOOKUP_PATIENCE: Duration = Duration::from_secs(2);

/// Checks an address, and returns it in one spelling.
pub(crate) fn parse(text: &str) -> Result<String, String> {
    let is_label = |label: &str| {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        !label.is_empty() && label.bytes().all(is_allowed)
    };
    // If all labels begin with a digit, the text is a mistyped IP address.
    let is_name = |host: &str| {
        let labels = host.strip_suffix('.').unwrap_or(host).split('.');
        let is_numeric = |label: &str| label.starts_with(|first: char| first.is_ascii_digit());
        labels.clone().all(is_label) && !labels.clone().all(is_numeric)
    };
    let name = text.rsplit_once(':').filter(|(host, _)| is_name(host));
    let name = name.and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
    match (text.parse::<SocketAddr>(), name) {
        (Ok(address), _) if address.port() != 0 && !address.ip().is_unspecified() => {
            Ok(address.to_string())
        }
        (Ok(_), _) | (_, Some((_, 0))) => Err(format!("other nodes cannot reach a node at {text}")),
        (_, Some((host, port))) => Ok(format!("{}:{port}", host.to_ascii_lowercase())),
        (_, None) => {
            Err(format!("found `{text}`, expected an IP address or a host name with a port"))
        }
    }
}

/// Looks an address up. The result is empty if its name is unknown.
pub(crate) fn resolve(address: &str) -> Vec<SocketAddr> {
    names::resolve(address, LOOKUP_PATIENCE).unwrap_or_default()
}

/// Returns true if this computer has the address. Binding to it proves nothing, because `ip_nonlocal_bind` allows all.
pub(crate) fn is_own(address: &SocketAddr) -> bool {
    let mut own = getifaddrs().into_iter().flatten().filter_map(|interface| {
        let own = interface.address?;
        let v4 = own.as_sockaddr_in().map(|own| IpAddr::from(own.ip()));
        v4.or(own.as_sockaddr_in6().map(|own| own.ip().into()))
    });
    address.ip().is_loopback() || own.any(|own| own == address.ip())
}

/// Returns true if something accepts a connection at the address. Packets may be lost, so silence leads to further attempts.
pub(crate) fn accepts(address: &str) -> bool {
    let attempt = |at| match TcpStream::connect_timeout(at, Duration::from_secs(1)) {
        Err(error) if error.kind() == ErrorKind::TimedOut => None,
        result => Some(result.is_ok()),
    };
    let addresses = resolve(address);
    addresses.iter().any(|at| (0..4).find_map(|_| attempt(at)) == Some(true))
}
