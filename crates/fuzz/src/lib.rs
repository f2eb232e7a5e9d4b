//! Entries for fuzz tests: one for each place where the server reads bytes from outside.
//!
//! An entry takes any bytes, gives them to the decoder and then to a serving node. It must not panic, and the node must
//! still serve afterwards. `tests/mutate.rs` calls the entries with a seeded mutator, and `fuzz/` in the root of the
//! project with libFuzzer.

mod dns;
mod files;
mod rights;
mod sites;

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use http::Request;
use http_body_util::Full;
use prost::Message as _;
use rollcall_api::grpc::handler::setup;
use rollcall_api::grpc::unary::Unary;
use rollcall_api::http::app::{HttpApp, HttpSettings};
use rollcall_api::http::request::cors_and_csrf::BrowserPolicy;
use rollcall_app::application::Application;
use rollcall_core::{Instance, Millis, ServiceKey};
use rollcall_distro::message::{
    Challenge, ForwardReply, Frame, LinkHello, LinkRefusal, Probe, Proof, Reply, Seal, Sealed, Verdict,
    Welcome,
};
use rollcall_distro::{codec, disk_format};
use rollcall_net::client_connection::{Established, Transport};
use rollcall_node::request::ConnectionInfo;
use rollcall_node::{Node, NodeConfig};
use rollcall_platform::clock::Clock;
use rollcall_platform::log::levels::LogLevels;
use rollcall_runtime::executor::Executor;
use rollcall_settings::cluster_conf;
use rollcall_settings::member_checks::MemberChecks;
use rollcall_wire::generation::Generation;
use rollcall_wire::grpc::envelope::{Any, Metadata};
use rollcall_wire::pb::Payload;
use tokio::runtime::Runtime;

/// A function that takes bytes from outside.
pub type Entry = fn(&[u8]);

/// All entries, with their names and valid inputs.
pub const ENTRIES: &[(&str, Entry, &[&[u8]])] = &[
    ("payload_bytes", payload_bytes, PAYLOADS),
    ("request_json", request_json, REQUESTS),
    ("http_request", http_request, HTTP_REQUESTS),
    ("peer_message", peer_message, PEER_MESSAGES),
    ("udp_ack", udp_ack, UDP_ACKS),
    ("dns_query", dns::query, dns::QUERIES),
    ("member_list", member_list, MEMBER_LISTS),
    ("token", rights::token, rights::TOKENS),
    ("permission", rights::permission, rights::PERMISSIONS),
    ("zip_file", files::zip_file, files::ZIP_FILES),
    ("skill_file", files::skill_file, files::SKILLS),
    ("sql_dump", files::sql_dump, files::DUMPS),
    ("multipart_form", files::multipart_form, files::FORMS),
    ("backup_file", files::backup_file, files::BACKUPS),
    ("configuration_text", files::configuration_text, files::TEXTS),
    ("store_bytes", files::store_bytes, files::STORE_BYTES),
    ("site_poll", sites::poll, sites::POLLS),
];

/// Types of unary requests. The first byte of an input of [`request_json`] selects one.
const TYPES: &[&str] = &[
    "InstanceRequest",
    "BatchInstanceRequest",
    "SubscribeServiceRequest",
    "ServiceQueryRequest",
    "ServiceListRequest",
    "PersistentInstanceRequest",
    "HealthCheckRequest",
    "ServerCheckRequest",
    "ConnectionSetupRequest",
    "NoSuchRequest",
    "ConfigQueryRequest",
    "ConfigPublishRequest",
    "ConfigRemoveRequest",
    "ConfigBatchListenRequest",
    "ConfigFuzzyWatchRequest",
    "NamingFuzzyWatchRequest",
    "QueryMcpServerRequest",
    "ReleaseMcpServerRequest",
    "McpServerEndpointRequest",
    "QueryAgentCardRequest",
    "ReleaseAgentCardRequest",
    "AgentEndpointRequest",
    "BatchAgentEndpointRequest",
    "QueryPromptRequest",
];

const PAYLOADS: &[&[u8]] = &[b"\x12\x17\x1a\x10ServerCheckRequest\x42\x05\x12\x03127\x1a\x04\x12\x02{}"];

const REQUESTS: &[&[u8]] = &[
    br#"0{"type":"registerInstance","namespace":"public","serviceName":"s","groupName":"g","instance":{"ip":"10.0.0.1","port":80,"weight":1.0,"metadata":{"a":"b"},"ephemeral":true}}"#,
    br#"1{"type":"batchRegisterInstance","serviceName":"s","groupName":"g","instances":[{"ip":"10.0.0.1","port":80},{"ip":"::1","port":81,"clusterName":"c"}]}"#,
    br#"2{"namespace":"public","serviceName":"s","groupName":"g","clusters":"a,b","subscribe":true}"#,
    br#"3{"namespace":"","serviceName":"g@@s","cluster":"","healthyOnly":true,"udpPort":0}"#,
    br#"4{"pageNo":1,"pageSize":10,"groupName":"g","selector":null}"#,
    br#"8{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"source":"sdk","module":"naming"},"abilityTable":{"x":true}}"#,
    br#":{"dataId":"a","group":"g","tenant":"","tag":"t"}"#,
    br#";{"dataId":"a","group":"g","content":"{}","casMd5":"0","additionMap":{"type":"json","betaIps":"10.0.0.1"}}"#,
    br#"<{"dataId":"a","group":"g","tenant":"n"}"#,
    br#"={"listen":true,"configListenContexts":[{"dataId":"a","group":"g","tenant":"","md5":"f97c5d29941bfb1b2fdab0874906ab82"}]}"#,
    br#">{"groupKeyPattern":"public>>g*>>*a","watchType":"WATCH","receivedGroupKeys":["a+g+public"],"initializing":true}"#,
    br#"?{"groupKeyPattern":"public>>g*>>*s","watchType":"WATCH","receivedGroupKeys":["public@@g@@s"],"initializing":true}"#,
    br#"A{"serverSpecification":{"name":"a","version":"1","remoteServerConfig":{"frontEndpointConfigList":[{"endpointType":"DIRECT","endpointData":"[::1]:1"}]}},"toolSpecification":{"tools":[{}]},"endpointSpecification":{"type":"DIRECT","data":{"address":"::1","port":"1"}}}"#,
    br#"D{"agentCard":{"name":"a 1","version":"1","protocolVersion":"1","preferredTransport":"t","url":"u","skills":[{}],"provider":{}}}"#,
    br#"F{"agentName":"a 1","endpoints":[{"address":"::1","port":1,"version":"1","supportTls":true}]}"#,
];

const UDP_ACKS: &[&[u8]] = &[
    br#"{"type":"push-ack","lastRefTime":"5418769387641","data":""}"#,
    br#" {"lastRefTime":123.0}zzz"#,
];

const MEMBER_LISTS: &[&[u8]] = &[
    b"# registry\n10.0.0.1:8848\n10.0.0.2:8858?raft_port=8807, [::1]:8868 ,registry-4\n",
    b"10.0.0.1:8848,10.0.0.1:8848,\n\r\n[2001:db8::1]",
];

const HTTP_REQUESTS: &[&[u8]] = &[
    b"GET /nacos/v1/ns/instance/list?serviceName=a&clusters=b,c&healthyOnly=true\n\n",
    b"POST /nacos/v1/ns/instance?serviceName=a&ip=10.0.0.1&port=80&metadata=%7B%22k%22%3A%22v%22%7D\n\n",
    b"PUT /nacos/v1/ns/instance/beat?serviceName=a\napplication/x-www-form-urlencoded\nbeat=%7B%22ip%22%3A%2210.0.0.2%22%2C%22port%22%3A81%2C%22metadata%22%3A%7B%7D%7D",
    b"PUT /nacos/v1/ns/instance\napplication/x-www-form-urlencoded\nserviceName=a&ip=10.0.0.1&port=80&weight=2&enabled=false",
    b"DELETE /nacos/v1/ns/instance?serviceName=a&ip=10.0.0.1&port=80\n\n",
    b"GET /nacos/v1/ns/service/list?pageNo=1&pageSize=10\n\n",
    b"POST /nacos/v1/cs/configs\napplication/x-www-form-urlencoded\ndataId=a&group=g&content=b%3Dc&type=properties&config_tags=d,e",
    b"POST /nacos/v1/cs/configs/listener\napplication/x-www-form-urlencoded\nListening-Configs=a%02g%02f97c5d29941bfb1b2fdab0874906ab82%02n%01",
    b"GET /nacos/v1/cs/configs?search=blur&dataId=a*&group=&pageNo=1&pageSize=10\n\n",
    b"GET /rollcall/rows?serviceName=a\n\n",
];

const PEER_MESSAGES: &[&[u8]] = &[
    b"\x05\x01\x05\x00\x00\x01\x01\x02\x07\x00",
    b"\x06\x01\x06\x00\x00\x05",
    b"\x07\x01\x07\x00\x01\x01\x01\x08rollcall\x06modulo\x0e127.0.0.1:8848\x01\x02\x00\x01\x00\x00\x05\x01\x01\x09\x07\x08\x00\x00\x00\x00\x00",
    b"\x0c\x01\x02\x00\x01\x00",
    b"\x0d\x01\x01\x00\x02\x09\x00",
];

/// A single serving node with one instance that no input may remove.
struct Target {
    runtime: Runtime,
    exec: Executor,
    http: HttpApp,
    unary: Unary,
    transport: Arc<Transport>,
}

/// The group of the instance that must stay.
const KEPT_GROUP: &str = "kept-group-of-the-fuzzer";
/// Its service.
const KEPT_SERVICE: &str = "kept";

impl Target {
    fn start() -> Self {
        let address = "127.0.0.1:8848";
        let clock = Clock::start();
        let config = NodeConfig::new(address, &[address], 1);
        let node = Arc::new(Node::new(config, 1, clock.now()));
        let exec = Executor::new(node, clock, None);
        let app = Application::alone(exec.clone());
        exec.with_node(|node, turn| node.tick(turn));
        let local = SocketAddr::from(([127, 0, 0, 1], 9848));
        let open = |port: u16| {
            let remote = SocketAddr::from(([127, 0, 0, 1], port));
            let transport = Arc::new(Transport::new(remote, local, Millis(1)));
            let info = ConnectionInfo {
                is_naming: true,
                ..ConnectionInfo::default()
            };
            if let Ok(id) = exec.with_node(|node, turn| node.open_connection(info, turn)) {
                transport.stream_opens();
                let _ = transport.establish(Established {
                    id,
                    generation: Generation::Two,
                });
            }
            transport
        };
        let keeper = open(40_000);
        if let Some(kept) = keeper.established() {
            let service = ServiceKey::new("public", KEPT_GROUP, KEPT_SERVICE);
            let instances = vec![Instance::at("10.9.9.9", 1)];
            let _ = exec.with_node(|node, turn| node.clients.register(kept.id, &service, instances, turn));
        }
        let transport = open(40_001);
        let settings = HttpSettings {
            context_path: "/nacos".into(),
            console_context_path: String::new(),
            has_web_console: true,
            body_limit: 1 << 16,
            metadata_limit: 1024,
            log_levels: Arc::new(LogLevels::new("info", |_| Ok(()))),
            cluster_name: "rollcall".into(),
            main_port: 8848,
            browser_rules: BrowserPolicy::default(),
            native_api: Some(&rollcall_api_native::Native),
        };
        #[expect(clippy::expect_used, reason = "without a runtime there is nothing to test")]
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()
            .expect("a runtime");
        Target {
            runtime,
            http: HttpApp::new(app.clone(), settings),
            unary: Unary::new(app, 1024),
            exec,
            transport,
        }
    }
}

/// Gives the node to one entry at a time. All entries of a process share it.
fn with_target<R>(use_it: impl FnOnce(&Target) -> R) -> R {
    static TARGET: OnceLock<parking_lot::Mutex<Target>> = OnceLock::new();
    let target = TARGET
        .get_or_init(|| parking_lot::Mutex::new(Target::start()))
        .lock();
    use_it(&target)
}

/// The number of instances that a client finds in the service that no input may change. Must be 1.
pub fn n_kept() -> usize {
    with_target(|target| {
        let service = ServiceKey::new("public", KEPT_GROUP, KEPT_SERVICE);
        let answer = target.exec.node().lists.query(&service, target.exec.now());
        answer.view.len()
    })
}

/// The number of instances of the node.
pub fn n_rows() -> usize {
    with_target(|target| target.exec.node().registry().n_rows())
}

/// The bytes of a gRPC message.
pub fn payload_bytes(input: &[u8]) {
    if let Ok(payload) = Payload::decode(input) {
        call(&payload);
    }
}

/// The JSON body of a request. The first byte selects the type.
pub fn request_json(input: &[u8]) {
    let Some((chooser, body)) = input.split_first() else {
        return;
    };
    let type_name = TYPES[usize::from(chooser.wrapping_sub(b'0')) % TYPES.len()];
    let payload = Payload {
        metadata: Some(Metadata {
            r#type: type_name.to_owned(),
            ..Metadata::default()
        }),
        body: Some(Any {
            value: Bytes::copy_from_slice(body),
            ..Any::default()
        }),
    };
    call(&payload);
    with_target(|target| {
        let _ = setup::read(&target.transport, "", body);
    });
}

fn call(payload: &Payload) {
    with_target(|target| {
        let answer = target.unary.answer_to(&target.transport, payload);
        let answer = target.runtime.block_on(answer);
        assert!(!answer.type_name.is_empty(), "every request is answered");
    });
}

/// An HTTP request: method and path in the first line, the content type in the second, then the body.
pub fn http_request(input: &[u8]) {
    let mut lines = input.splitn(3, |byte| *byte == b'\n');
    let first = String::from_utf8_lossy(lines.next().unwrap_or_default()).into_owned();
    let content_type = lines.next().unwrap_or_default();
    let body = lines.next().unwrap_or_default();
    let Some((method, path)) = first.split_once(' ') else {
        return;
    };
    let mut request = Request::builder().method(method).uri(path);
    if !content_type.is_empty() {
        request = request.header("content-type", content_type);
    }
    let Ok(request) = request.body(Full::new(Bytes::copy_from_slice(body))) else {
        return; // A client cannot send such a request.
    };
    with_target(|target| {
        let answer = target.runtime.block_on(target.http.answer(request));
        assert!(answer.status().as_u16() >= 200);
    });
}

/// A message of another member, or a value from the disk. The first byte selects the type.
pub fn peer_message(input: &[u8]) {
    let Some((kind, bytes)) = input.split_first() else {
        return;
    };
    match kind {
        1 => drop(codec::decode::<LinkHello>(bytes)),
        2 => drop(codec::decode::<Challenge>(bytes)),
        3 => drop(codec::decode::<Proof>(bytes)),
        4 => drop(codec::decode::<Result<Welcome, LinkRefusal>>(bytes)),
        5 => drop(codec::decode::<Frame>(bytes)),
        6 => drop(codec::decode::<Reply>(bytes)),
        7 => drop(codec::decode::<Probe>(bytes)),
        8 => drop(codec::decode_forward(bytes)),
        9 => drop(codec::decode::<ForwardReply>(bytes)),
        10 => drop(codec::decode::<Verdict>(bytes)),
        11 => drop(codec::decode::<Sealed>(bytes)),
        12 => drop(disk_format::decode_part(bytes)),
        13 => drop(codec::decode_unproven::<Seal>(bytes)),
        _ => {
            if let Ok(op) = disk_format::decode_kept(bytes) {
                let again = disk_format::encode_kept(&op).and_then(|bytes| disk_format::decode_kept(&bytes));
                assert_eq!(
                    again.map(|op| op.version()),
                    Ok(op.version()),
                    "what is read can be kept"
                );
            }
        }
    }
}

/// The content of a member file, or the answer of an address server.
pub fn member_list(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else {
        return;
    };
    let rules = MemberChecks {
        advertise: "10.0.0.1:8848".into(),
        port: 8848,
        distances: [0, 1_000, 1_001],
    };
    if let Ok(members) = rules.check(&cluster_conf::parse(text)) {
        let again = rules.check(&cluster_conf::parse(&members.join("\n")));
        assert_eq!(again, Ok(members), "what is taken is taken again");
    }
}

/// A datagram in place of an acknowledgement.
pub fn udp_ack(input: &[u8]) {
    let _ = rollcall_runtime::udp_push::acknowledged(input);
}
