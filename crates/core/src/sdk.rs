//! What is known of each SDK of Nacos and its versions, where a node must treat them differently.
//!
//! The versions that get pushes over UDP are not here, because operators set them with switches.

/// Largest gRPC message that every SDK reads by default, in bytes.
pub const MESSAGE_OF_ALL: usize = 4 << 20;

/// True for a key of the metadata with which Dubbo registers: `dubbo` for an interface, and keys below it for an application.
pub fn is_key_of_dubbo(key: &str) -> bool {
    key.split('.').next() == Some("dubbo")
}

/// How a client is made to repeat requests that were refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Redo {
    /// It retries by itself.
    Unasked,
    /// After a `ConnectResetRequest` without an address, it keeps its connection, and repeats them.
    OnReset,
    /// After such a request it reconnects, and repeats them.
    OnReconnect,
    /// It repeats them only on a new connection, and opens one only if the request names a node.
    OnMove,
}

/// The behaviour of one SDK in a range of versions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sdk {
    /// Largest gRPC message that it reads by default, in bytes. A longer one ends its stream, and with it its registrations.
    pub max_message: usize,
    /// Over gRPC it reads the field names of Nacos 3.
    pub reads_v3_names: bool,
    /// Over HTTP it reads gzip. Java 1.3.2, C++ and early C# announce gzip too, but cannot read it. Java up to 1.4.1 finds
    /// `Content-Encoding` only in this spelling, and the node writes names in lower case, as many proxies do.
    pub reads_gzip_over_http: bool,
    /// It throws at a list with one `ip:port` twice, and then stops reading its stream.
    pub needs_distinct_addresses: bool,
    /// It repeats a refused heartbeat at its next server. Others raise the error, as a script may.
    pub fails_over_heartbeats: bool,
    /// On a new connection it registers only with a timer of half a minute.
    pub registers_late: bool,
    /// On a new connection it may listen only with a timer of five minutes.
    pub listens_late: bool,
    /// For registrations and subscriptions.
    pub naming_redo: Redo,
    /// For listeners of configurations.
    pub listening_redo: Redo,
}

const OTHER: Sdk = Sdk {
    max_message: MESSAGE_OF_ALL,
    reads_v3_names: false,
    reads_gzip_over_http: false,
    needs_distinct_addresses: false,
    fails_over_heartbeats: false,
    registers_late: false,
    listens_late: false,
    naming_redo: Redo::Unasked,
    listening_redo: Redo::Unasked,
};
const JAVA: Sdk = Sdk {
    max_message: 10 << 20,
    fails_over_heartbeats: true,
    ..OTHER
};
const GO: Sdk = Sdk {
    naming_redo: Redo::OnReset,
    ..JAVA
};

struct Row {
    /// Start of the version text.
    name: &'static str,
    /// The first version that it covers, as the client states it.
    since: [u32; 3],
    sdk: Sdk,
}

/// The first row that fits counts.
#[rustfmt::skip]
static TABLE: [Row; 8] = [
    Row { name: "Nacos-Java-Client", since: [3, 0, 0], sdk: Sdk { reads_v3_names: true, reads_gzip_over_http: true, ..JAVA } },
    // Over HTTP, `rollcall-client` calls itself 1.4.7, and the client for Node.js 1.0.0.
    Row { name: "Nacos-Java-Client", since: [1, 4, 2], sdk: Sdk { reads_gzip_over_http: true, ..JAVA } },
    Row { name: "Nacos-Java-Client", since: [0, 0, 0], sdk: JAVA },
    Row { name: "Nacos-Go-Client", since: [2, 3, 0], sdk: GO },
    // 2.3.0 to 2.3.2 listen at once, but call themselves 2.2.7, as 2.2.9 does.
    Row { name: "Nacos-Go-Client", since: [2, 2, 7], sdk: Sdk { listens_late: true, ..GO } },
    Row { name: "Nacos-Go-Client", since: [0, 0, 0], sdk: Sdk { listens_late: true, naming_redo: Redo::OnMove, ..GO } },
    Row { name: "Nacos-Python-Client", since: [0, 0, 0], sdk: Sdk { registers_late: true, ..OTHER } },
    Row { name: "Nacos-CSharp-Client", since: [0, 0, 0], sdk: Sdk { needs_distinct_addresses: true, listening_redo: Redo::OnReconnect, ..OTHER } },
];

impl Sdk {
    /// The SDK with a version text such as `Nacos-Java-Client:v3.0.3`. An unreadable version counts as the oldest.
    pub fn of(client_version: &str) -> &'static Sdk {
        let fits = |row: &&Row| client_version.starts_with(row.name) && numbers(client_version).ge(row.since);
        TABLE.iter().find(fits).map_or(&OTHER, |row| &row.sdk)
    }
}

/// Major, minor and patch version.
fn numbers(client_version: &str) -> impl Iterator<Item = u32> {
    let version = client_version.rsplit(':').next().unwrap_or_default();
    let parts = version.trim_start_matches(['v', 'V']).split(['.', '-']);
    parts.map(|part| part.parse().unwrap_or(0)).chain([0, 0]).take(3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_by_their_numbers() {
        for (version, redo, listens_late) in [
            ("", Redo::OnMove, true),
            (":v2.2.6", Redo::OnMove, true),
            (":v2.2.7", Redo::OnReset, true),
            (":v2.2.10-beta", Redo::OnReset, true),
            (":v2.3", Redo::OnReset, false),
            (":v10.0.0", Redo::OnReset, false),
        ] {
            let sdk = Sdk::of(&format!("Nacos-Go-Client{version}"));
            assert_eq!(
                (sdk.naming_redo, sdk.listens_late),
                (redo, listens_late),
                "{version}"
            );
        }
        assert_eq!(Sdk::of("curl/8.0"), &OTHER);
    }
}
