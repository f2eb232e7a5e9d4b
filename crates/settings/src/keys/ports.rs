//! The keys for ports and paths.

use std::net::IpAddr;

use rollcall_platform::ip_network::Network;

use crate::client_port::{ClientPort, client_ports};
use crate::error::ValueError;
use crate::keys::topic::topic;
use crate::values::{list, networks, own_address, port, port_or_zero, truth};

topic! {
    "Ports and paths";
    bind: IpAddr = value "127.0.0.1", "IP address", own_address, "address that all ports listen on";
    port: u16 = value "8848", "port", port_or_zero,
        "main port, for HTTP and for gRPC. 0 takes free ports and prints them as a line of JSON, for \
         [tests](../use/testing.md)";
    grpc_port: u16 = optional "port + 1000", "port", port, "gRPC port for clients. SDKs expect it 1000 above `port`";
    peer_port: u16 = optional "port + 1001", "port", port,
        "port for the other members. All members need the same distance between `port` and `peer_port`";
    udp_port: u16 = value "0", "port", port_or_zero,
        "UDP port that sends pushes to 1.x clients and receives their acknowledgements. 0 takes any free port";
    console: bool = value "true", "true or false", truth,
        "serve the web console at the context path, and on `console_port`. The native API stays";
    console_port: u16 = value "0", "port", port_or_zero,
        "port with only the web console, the native API and the paths `/v3/console`, as in Nacos 3. 0 for none. The image \
         has 8080";
    console_context_path: String = value "/", "path", context_path,
        "path before all paths on `console_port`. `/` for none";
    context_path: String = value "/nacos", "path", context_path, "path before all paths of the Nacos API. `/` for none";
    trusted_proxies: Vec<Network> = optional "none", "list of networks", networks,
        "[load balancers](../operate/load-balancers.md) that may name the address of a client, such as `10.0.0.5` or `10.1.0.0/28`";
    forwarded_headers: Vec<ClientPort> = value "main", "list of port names", client_ports,
        "ports at which `X-Forwarded-For` or `X-Real-IP` of a trusted proxy counts: `main`, `grpc`, `console`, or `none`";
    proxy_protocol: Vec<ClientPort> = value "none", "list of port names", client_ports,
        "ports at which trusted proxies must send a PROXY header of version 1 or 2. HTTP headers do not count there";
    allowed_origins: Vec<String> = optional "none", "list of origins", origins,
        "origins that may use the API [from a browser](../operate/security.md#browsers) (CORS, CSRF), such as \
         `https://console.example.com`";
}

fn origins(text: &str) -> Result<Vec<String>, ValueError> {
    let origins = list(text);
    let is_origin = |origin: &String| {
        let host = origin
            .strip_prefix("https://")
            .or_else(|| origin.strip_prefix("http://"));
        host.is_some_and(|host| !host.is_empty() && !host.contains(['/', '*', ' ']))
    };
    match origins.iter().find(|origin| !is_origin(origin)) {
        Some(wrong) => Err(ValueError::Malformed(
            wrong.into(),
            "origin",
            "one such as https://console.example.com",
        )),
        None => Ok(origins),
    }
}

fn context_path(text: &str) -> Result<String, ValueError> {
    let path = text.trim_end_matches('/');
    let is_good =
        path.is_empty() || (path.starts_with('/') && !path.contains("//") && !path.contains(['?', '#', ' ']));
    if is_good {
        Ok(path.to_owned())
    } else {
        Err(ValueError::Malformed(text.into(), "path", "one such as /nacos"))
    }
}
