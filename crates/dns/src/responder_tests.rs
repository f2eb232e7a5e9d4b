//! Tests of responses, with a node whose time stands still. `hickory_proto` encodes the queries and decodes the responses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use hickory_proto::op::ResponseCode::{self, NXDomain, NoError, Refused, ServFail};
use hickory_proto::op::{Edns, Message, MessageType, OpCode, Query};
use hickory_proto::rr::RecordType::{self, A, AAAA, ANY, AXFR, CNAME, NS, SOA, SRV, TXT};
use hickory_proto::rr::{DNSClass, Name, RData, Record};
use rollcall_core::registry::ServiceSettings;
use rollcall_core::{
    Freshness, Instance, Limit, Metadata, Micros, Millis, Now, RemoteList, RemoteNamespace, ServiceKey,
};
use rollcall_node::fallbacks::{FallbackRule, FallbackRules, FallbackSource};
use rollcall_node::{Actions, ConnectionId, ConnectionInfo, Node, NodeConfig, Turn};

use crate::options::DnsSettings;
use crate::{Responder, Scratch, Transport};

const ADDRESS: &str = "127.0.0.1:8848";

struct Fixture {
    node: Arc<Node>,
    responder: Responder,
    client: Option<ConnectionId>,
    now: Now,
    source: IpAddr,
    scratch: Scratch,
}

impl Fixture {
    fn new() -> Self {
        Self::with(|_, _| {})
    }

    fn with(change: impl FnOnce(&mut NodeConfig, &mut DnsSettings)) -> Self {
        let mut config = NodeConfig::new(ADDRESS, &[ADDRESS], 1);
        let mut settings = DnsSettings::at(([127, 0, 0, 1], 53).into());
        change(&mut config, &mut settings);
        let now = Now::at(Millis(1), Millis::secs(1_800_000_000));
        let node = Arc::new(Node::new(config, 1, now));
        let mut fixture = Fixture {
            responder: Responder::new(node.clone(), &settings),
            node,
            client: None,
            now,
            source: [127, 0, 0, 1].into(),
            scratch: Scratch::with_seed(1),
        };
        let info = ConnectionInfo {
            is_naming: true,
            ..ConnectionInfo::default()
        };
        fixture.run(|node, turn| node.tick(turn));
        fixture.client = fixture.run(|node, turn| node.open_connection(info, turn)).ok();
        fixture
    }

    fn run<R>(&self, call: impl FnOnce(&Node, &mut Turn<'_>) -> R) -> R {
        self.node
            .run(self.now, &mut Actions::default(), |turn| call(&self.node, turn))
    }

    /// Replaces the instances of `name`, or of `namespace/group/name`.
    fn register(&self, service: &str, instances: impl IntoIterator<Item = Instance>) {
        let key = match *service.split('/').collect::<Vec<_>>() {
            [namespace, group, name] => ServiceKey::new(namespace, group, name),
            _ => ServiceKey::new("", "", service),
        };
        let (client, instances) = (self.client.unwrap(), instances.into_iter().collect());
        self.run(|node, turn| node.clients.register(client, &key, instances, turn))
            .unwrap();
    }

    fn respond(&mut self, message: &[u8], transport: Transport) -> Option<Vec<u8>> {
        let response = self
            .responder
            .respond(message, (self.source, transport), self.now, &mut self.scratch);
        response.map(<[u8]>::to_vec)
    }

    /// The response, and its size.
    fn send(&mut self, query: &Message, transport: Transport) -> (Message, usize) {
        let bytes = self.respond(&query.to_vec().unwrap(), transport).unwrap();
        (Message::from_vec(&bytes).unwrap(), bytes.len())
    }

    fn ask(&mut self, name: &str, kind: RecordType) -> Message {
        self.send(&query(name, kind), Transport::Udp).0
    }

    /// The data of the answers, sorted.
    fn data(&mut self, name: &str, kind: RecordType) -> Vec<String> {
        let response = self.ask(name, kind);
        assert_eq!(response.metadata.response_code, NoError, "{name}");
        data_of(&response.answers)
    }

    fn code(&mut self, name: &str, kind: RecordType) -> ResponseCode {
        self.ask(name, kind).metadata.response_code
    }
}

fn query(name: &str, kind: RecordType) -> Message {
    let name = Name::from_labels(name.split('.').map(str::as_bytes)).unwrap();
    let mut query = Message::new(7, MessageType::Query, OpCode::Query);
    query.metadata.recursion_desired = true;
    query.add_query(Query::query(name, kind));
    query
}

fn with_edns(mut query: Message, udp_size: u16) -> Message {
    let mut edns = Edns::new();
    edns.set_max_payload(udp_size);
    query.set_edns(edns);
    query
}

fn data_of(records: &[Record]) -> Vec<String> {
    let mut data: Vec<_> = records.iter().map(|record| record.data.to_string()).collect();
    data.sort();
    data
}

fn at(ip: &str, port: u16, change: impl FnOnce(&mut Instance)) -> Instance {
    let mut instance = Instance::at(ip, port);
    change(&mut instance);
    instance
}

fn weighted(ip: &str, port: u16, weight: f64) -> Instance {
    at(ip, port, |instance| instance.weight = weight)
}

fn many(n_instances: u16) -> impl Iterator<Item = Instance> {
    (0..n_instances).map(|n| Instance::at(&format!("10.0.{}.{}", n / 256, n % 256), 80))
}

#[test]
fn answers_have_the_instances_that_clients_may_use_and_each_address_once() {
    let mut dns = Fixture::new();
    let instances = [
        weighted("10.0.0.1", 80, 100.0),
        weighted("10.0.0.1", 81, 0.0001),
        weighted("fd00::1", 80, 50.0),
        weighted("db.example", 80, 25.0),
        weighted("10.0.0.2", 80, 0.0),
        at("10.0.0.3", 80, |instance| instance.healthy = false),
        at("10.0.0.4", 80, |instance| instance.enabled = false),
    ];
    dns.register("orders", instances);
    assert_eq!(dns.data("orders.nacos", A), ["10.0.0.1"]);
    assert_eq!(dns.data("orders.nacos", AAAA), ["fd00::1"]);
    assert_eq!(dns.data("orders.nacos", ANY), ["10.0.0.1"]);
    let srv = [
        "0 1 81 10.0.0.1.ip.nacos.",
        "0 16384 80 db.example.",
        "0 32768 80 fd00.0.0.0.0.0.0.1.ip.nacos.",
        "0 65535 80 10.0.0.1.ip.nacos.",
    ];
    assert_eq!(dns.data("orders.nacos", SRV), srv);
    let response = dns.ask("_http._tcp.orders.nacos", SRV);
    assert_eq!(data_of(&response.answers), srv);
    assert_eq!(data_of(&response.additionals), ["10.0.0.1", "fd00::1"]);
    for record in &response.additionals {
        let name = record.name.to_ascii();
        let again = dns.data(name.trim_end_matches('.'), record.record_type());
        assert_eq!((again, record.ttl), (vec![record.data.to_string()], 5));
    }
}

#[test]
fn the_protection_threshold_lists_unhealthy_instances_too() {
    let mut dns = Fixture::new();
    let sick = |ip| at(ip, 80, |instance| instance.healthy = false);
    dns.register("orders", [Instance::at("10.0.0.1", 80), sick("10.0.0.2")]);
    for (protect_threshold, n_answers) in [(0.4, 1), (0.5, 2)] {
        let settings = ServiceSettings {
            protect_threshold,
            metadata: Metadata::default(),
            selector: "".into(),
            is_ephemeral: true,
        };
        let key = ServiceKey::new("", "", "orders");
        dns.run(|node, turn| node.records.update_service(&key, settings, turn))
            .unwrap();
        assert_eq!(dns.data("orders.nacos", A).len(), n_answers);
    }
}

#[test]
fn a_name_selects_namespace_group_and_cluster() {
    let mut dns = Fixture::with(|_, dns| (dns.zone, dns.namespace) = ("svc.test".into(), "dev".into()));
    let in_cluster = |ip, cluster: &str| at(ip, 80, |instance| instance.cluster = cluster.into());
    dns.register(
        "dev//a",
        [in_cluster("10.0.0.1", "BJ_1"), in_cluster("10.0.0.2", "sh")],
    );
    dns.register("dev/G/a", [in_cluster("10.0.0.3", "_edge-")]);
    dns.register("a", [Instance::at("10.0.0.4", 80)]);
    for (name, addresses) in [
        ("a.svc.test", &["10.0.0.1", "10.0.0.2"][..]),
        ("a.DEFAULT_GROUP.svc.test", &["10.0.0.1", "10.0.0.2"]),
        ("bj-1._c.a.svc.test", &["10.0.0.1"]),
        ("SH._C.a.default-group.dev.svc.test", &["10.0.0.2"]),
        ("other._c.a.svc.test", &[]),
        ("bj-1.cluster.of.a.svc.test", &["10.0.0.1"]),
        ("SH.Cluster.OF.a.default-group.dev.svc.test", &["10.0.0.2"]),
        ("other.cluster.of.a.svc.test", &[]),
        ("edge.cluster.of.a.g.svc.test", &["10.0.0.3"]),
        ("a.g.svc.test", &["10.0.0.3"]),
        ("a.default-group.public.svc.test", &["10.0.0.4"]),
    ] {
        assert_eq!(dns.data(name, A), addresses, "{name}");
    }
    assert_eq!(
        dns.data("_a._udp.sh._c.a.svc.test", SRV),
        ["0 65535 80 10.0.0.2.ip.svc.test."]
    );
}

#[test]
fn a_parent_of_a_name_has_no_data_and_only_an_unknown_name_does_not_exist() {
    let mut dns = Fixture::new();
    dns.register("dev/G/a", many(1));
    dns.register("public/H/b", many(1));
    let no_data = "nacos dev.nacos g.dev.nacos h.nacos _c.b.h.nacos _tcp.b.h.nacos _x._tcp.b.h.nacos \
                   _tcp.default._c.b.h.nacos _ip.nacos 0-0-0-0-0-0-0-1._ip.nacos of.b.h.nacos \
                   cluster.of.b.h.nacos _tcp.default.cluster.of.b.h.nacos ip.nacos 1.ip.nacos 0.0.1.ip.nacos \
                   0.0.0.0.0.0.abcd.ip.nacos fd00.0.0.0.0.0.0.1.ip.nacos";
    let unknown = "a.nacos g.nacos h.dev.nacos x.a.g.dev.nacos x.b.h.nacos _tcp.h.nacos _tcp.nacos x._tcp.b.h.nacos \
                   _x._x._tcp.b.h.nacos x.y._c.b.h.nacos x._ip.nacos 10-0-0._ip.nacos x.10-0-0-1._ip.nacos \
                   of.nacos of.a.nacos cluster.of.h.nacos x.cluster.of.h.nacos x.of.b.h.nacos x.ip.nacos \
                   x.10.0.0.1.ip.nacos 1.0.0.0.0.0.0.0.1.ip.nacos";
    let no_data = no_data.split(' ').map(|name| (name, A, NoError));
    let other_types = [
        ("b.h.nacos", AAAA, NoError),
        ("b.h.nacos", TXT, NoError),
        ("b.h.nacos", NS, NoError),
    ];
    for (name, kind, code) in no_data
        .chain(other_types)
        .chain(unknown.split(' ').map(|name| (name, A, NXDomain)))
    {
        let response = dns.ask(name, kind);
        assert_eq!(response.metadata.response_code, code, "{name}");
        assert!(
            response.metadata.authoritative && response.answers.is_empty(),
            "{name}"
        );
        let [soa] = &response.authorities[..] else {
            panic!("{response}");
        };
        std::assert_matches!(&soa.data, RData::SOA(data) if data.minimum == 1,
            "{soa}"
        );
        assert_eq!((soa.name.to_ascii().as_str(), soa.ttl), ("nacos.", 1));
    }
}

#[test]
fn the_zone_has_an_soa_and_this_node_as_its_name_server() {
    let mut dns = Fixture::new();
    assert_eq!(
        dns.data("nacos", SOA),
        ["nacos. hostmaster.nacos. 1 3600 600 86400 1"]
    );
    let response = dns.ask("nacos", NS);
    assert_eq!(data_of(&response.answers), ["127.0.0.1.ip.nacos."]);
    assert_eq!(data_of(&response.additionals), ["127.0.0.1"]);
}

#[test]
fn a_response_repeats_the_question_in_its_case_and_offers_no_recursion() {
    let mut dns = Fixture::new();
    dns.register("orders", many(1));
    let response = dns.ask("oRdErS.NaCoS", A);
    let names = [&response.queries[0].name, &response.answers[0].name].map(Name::to_ascii);
    assert_eq!(names, ["oRdErS.NaCoS."; 2]);
    let flags = response.metadata;
    assert!(
        flags.id == 7 && flags.recursion_desired && !flags.recursion_available && response.edns.is_none()
    );
}

#[test]
fn other_zones_classes_and_transfers_are_refused_without_more_bytes() {
    let mut dns = Fixture::new();
    let mut chaos = query("nacos", SOA);
    chaos.queries[0].query_class = DNSClass::CH;
    for query in [
        query("example.test", A),
        query("nacos.test", A),
        query("nacos", AXFR),
        chaos,
    ] {
        let query = with_edns(query, 4096);
        let (response, size) = dns.send(&query, Transport::Tcp);
        assert_eq!(
            (response.metadata.response_code, response.metadata.authoritative),
            (Refused, false)
        );
        assert_eq!(size, query.to_vec().unwrap().len());
    }
}

#[test]
fn a_malformed_query_gets_a_header_with_an_error_and_any_other_message_nothing() {
    let mut dns = Fixture::new();
    let good = with_edns(query("nacos", SOA), 1232).to_vec().unwrap();
    let changed = |at: usize, byte: u8| [&good[..at], &[byte], &good[at + 1..]].concat();
    let pointer = [&changed(11, 0)[..12], b"\xc0\x04\0\x01\0\x01"].concat();
    let mut cases = vec![changed(5, 0), changed(5, 2), changed(12, 64), pointer];
    cases.extend((12..good.len()).map(|length| good[..length].to_vec()));
    for message in cases {
        let response = dns.respond(&message, Transport::Udp);
        assert_eq!(
            response.unwrap(),
            b"\0\x07\x81\x01\0\0\0\0\0\0\0\0",
            "{message:?}"
        );
    }
    let update = dns.respond(&changed(2, 5 << 3), Transport::Udp).unwrap();
    assert_eq!(
        Message::from_vec(&update).unwrap().metadata.response_code,
        ResponseCode::NotImp
    );
    let newer = dns.respond(&changed(good.len() - 5, 1), Transport::Udp).unwrap();
    assert_eq!(
        u16::from(Message::from_vec(&newer).unwrap().metadata.response_code),
        16,
        "BADVERS"
    );
    for message in [&good[..11], &changed(2, 0x80)] {
        assert_eq!(dns.respond(message, Transport::Udp), None);
    }
}

#[test]
fn an_error_has_an_edns_record_when_its_query_has_one() {
    let mut dns = Fixture::new();
    let changed = |change: fn(&mut Message)| {
        let mut message = with_edns(query("nacos", SOA), 4096);
        change(&mut message);
        message.to_vec().unwrap()
    };
    let good = changed(|_| {});
    let two_edns = [&good[..11], &[2], &good[12..], &good[good.len() - 11..]].concat();
    for (message, code) in [
        (
            changed(|message| message.metadata.op_code = OpCode::Notify),
            ResponseCode::NotImp,
        ),
        (changed(|message| message.queries.clear()), ResponseCode::FormErr),
        (
            changed(|message| message.queries.push(Query::new())),
            ResponseCode::FormErr,
        ),
        (two_edns, ResponseCode::FormErr),
        ([&good[..], &[0]].concat(), ResponseCode::FormErr),
    ] {
        let bytes = dns.respond(&message, Transport::Udp).unwrap();
        let response = Message::from_vec(&bytes).unwrap();
        assert_eq!(response.metadata.response_code, code, "{message:?}");
        assert_eq!(
            response.edns.map(|edns| edns.max_payload()),
            Some(1232),
            "{message:?}"
        );
        assert!(bytes.len() <= message.len());
    }
}

#[test]
fn a_cut_answer_has_the_same_instances_at_each_node_and_few_others_after_a_change() {
    let of_all_kinds = || {
        let hosts = (0..300).flat_map(|n| [format!("fd00::{:x}", n * 97), format!("host-{n}.example")]);
        many(1500).chain(hosts.map(|host| Instance::at(&host, 80)))
    };
    let mut nodes = [1, 2].map(|seed| {
        let mut dns = Fixture::with(|_, dns| (dns.udp_size, dns.n_answers) = (8192, 0));
        dns.scratch = Scratch::with_seed(seed);
        dns
    });
    nodes[0].register("orders", of_all_kinds());
    nodes[1].register("orders", Vec::from_iter(of_all_kinds()).into_iter().rev());
    let ask = |dns: &mut Fixture, (kind, transport, limit): (RecordType, Transport, usize)| {
        let (response, size) = dns.send(&with_edns(query("orders.nacos", kind), 8192), transport);
        assert!((limit - 60..=limit).contains(&size), "{size}");
        assert_eq!(response.metadata.truncation, transport == Transport::Udp);
        response.answers
    };
    for question in [
        (SRV, Transport::Udp, 8192),
        (SRV, Transport::Tcp, 65_535),
        (A, Transport::Udp, 8192),
        (AAAA, Transport::Udp, 8192),
    ] {
        let [first, second] = nodes.each_mut().map(|dns| ask(dns, question));
        assert!(data_of(&first) == data_of(&second), "{question:?}");
        assert!(first != second, "the order stays random");
        nodes[1].register("orders", of_all_kinds().skip(1));
        let after = BTreeSet::from_iter(data_of(&ask(&mut nodes[1], question)));
        assert!(
            data_of(&first)
                .iter()
                .filter(|data| !after.contains(*data))
                .count()
                <= 1
        );
        nodes[1].register("orders", of_all_kinds());
    }
}

#[test]
fn the_names_of_addresses_and_clusters_hide_no_service() {
    let mut dns = Fixture::new();
    dns.register("orders", many(1));
    let services = [
        ("ip", "ip.nacos"),
        ("public/ip/7", "7.ip.nacos"),
        ("ip/7/0", "0.7.ip.nacos"),
        ("public/orders/of", "of.orders.nacos"),
        ("orders/of/cluster", "cluster.of.orders.nacos"),
    ];
    for (service, name) in services {
        dns.register(service, [Instance::at("10.9.9.9", 80)]);
        assert_eq!(dns.data(name, A), ["10.9.9.9"], "{name}");
    }
    for (name, address) in [
        ("10.0.0.7.IP.nacos", "10.0.0.7"),
        ("10-0-0-7._ip.nacos", "10.0.0.7"),
        ("default.cluster.of.orders.nacos", "10.0.0.0"),
    ] {
        assert_eq!(dns.data(name, A), [address], "{name}");
    }
}

#[test]
fn a_list_of_host_names_is_a_cname_and_keeps_its_srv_records() {
    let mut dns = Fixture::new();
    let named = || Instance::at("db.example.test", 3306);
    dns.register("db", [named(), weighted("10.0.0.1", 80, 0.0)]);
    for kind in [A, AAAA, CNAME] {
        let answers = dns.ask("db.nacos", kind).answers;
        assert_eq!(data_of(&answers), ["db.example.test."]);
        assert_eq!((answers[0].record_type(), answers[0].ttl), (CNAME, 0));
    }
    assert_eq!(dns.data("db.nacos", SRV), ["0 65535 3306 db.example.test."]);
    dns.register("db", [named(), Instance::at("10.0.0.1", 80)]);
    assert_eq!(dns.data("db.nacos", A), ["10.0.0.1"]);
    assert!(dns.data("db.nacos", AAAA).is_empty() && dns.data("db.nacos", CNAME).is_empty());
}

#[test]
fn only_a_link_local_address_needs_its_zone() {
    let mut dns = Fixture::new();
    let hosts = ["2001:db8:0:0:0:0:0:3%eth0", "[2001:db8::4%2]", "fe80::1%eth0"];
    dns.register("db", hosts.map(|host| Instance::at(host, 80)));
    assert_eq!(dns.data("db.nacos", AAAA), ["2001:db8::3", "2001:db8::4"]);
    assert_eq!(dns.data("db.nacos", SRV).len(), 2);
}

#[test]
fn a_datagram_has_whole_records_up_to_its_size_and_tcp_has_all() {
    for (own_size, edns_size, limit) in [
        (1232, None, 512),
        (1232, Some(4096), 1232),
        (8192, Some(2000), 2000),
    ] {
        let mut dns = Fixture::with(|_, dns| dns.udp_size = own_size);
        dns.register("orders", many(100));
        let plain = query("orders.nacos", SRV);
        let asked = edns_size.map_or(plain.clone(), |size| with_edns(plain, size));
        let (response, size) = dns.send(&asked, Transport::Udp);
        assert!(
            response.metadata.truncation && (limit - 40..=limit).contains(&size),
            "{size}"
        );
        assert_eq!(
            response.edns.map(|edns| edns.max_payload()),
            edns_size.map(|_| own_size)
        );
        let (response, _) = dns.send(&asked, Transport::Tcp);
        assert!(!response.metadata.truncation);
        assert_eq!((response.answers.len(), response.additionals.len()), (100, 100));
    }
}

#[test]
fn neither_a_sample_nor_missing_additional_records_are_a_truncation() {
    let mut dns = Fixture::new();
    dns.register("large", many(2000));
    dns.register("small", many(12));
    for (name, kind, transport, n_answers) in [
        ("large.nacos", A, Transport::Udp, 20..21),
        ("large.nacos", SRV, Transport::Tcp, 1600..2000),
        ("small.nacos", SRV, Transport::Udp, 12..13),
    ] {
        let (response, _) = dns.send(&query(name, kind), transport);
        let n_distinct = BTreeSet::from_iter(data_of(&response.answers)).len();
        assert!(
            !response.metadata.truncation && n_answers.contains(&n_distinct),
            "{name}: {n_distinct}"
        );
        assert!(response.additionals.len() < n_distinct);
    }
}

/// The larger list comes from the cache.
#[test]
fn ten_thousand_single_answers_follow_the_weights() {
    for n_unused in [0, 100] {
        let mut dns = Fixture::with(|_, dns| dns.n_answers = 1);
        let weights = [
            ("10.1.0.1", 80, 0.5),
            ("10.1.0.2", 80, 1.5),
            ("10.1.0.3", 80, 1.0),
            ("10.1.0.3", 81, 2.0),
            ("10.1.0.4", 80, 5.0),
        ];
        let unused = many(n_unused).map(|instance| Instance {
            weight: 0.0,
            ..instance
        });
        dns.register(
            "orders",
            unused.chain(weights.map(|(ip, port, weight)| weighted(ip, port, weight))),
        );
        let (asked, mut counts) = (query("orders.nacos", A).to_vec().unwrap(), BTreeMap::new());
        for _ in 0..10_000 {
            let response = dns.respond(&asked, Transport::Udp).unwrap();
            assert_eq!(response.len(), asked.len() + 16, "one record");
            *counts.entry(response[response.len() - 1]).or_insert(0.0) += 1.0;
        }
        assert_eq!(counts.len(), 4);
        let expected = [500.0, 1500.0, 3000.0, 5000.0_f64];
        let chi_squared: f64 = counts
            .values()
            .zip(expected)
            .map(|(n, mean)| (n - mean) * (n - mean) / mean)
            .sum();
        // With three degrees of freedom, one seed in a thousand is above this.
        assert!(chi_squared < 16.27, "{counts:?}");
    }
}

#[test]
fn the_next_query_shows_a_write_also_of_a_large_list() {
    let mut dns = Fixture::with(|_, dns| dns.n_answers = 0);
    assert_eq!(dns.code("orders.nacos", A), NXDomain);
    for n_instances in [1, 100, 99, 2, 0] {
        dns.register("orders", many(n_instances));
        for _ in 0..2 {
            let (response, _) = dns.send(&query("orders.nacos", A), Transport::Tcp);
            assert_eq!(
                (response.metadata.response_code, response.answers.len()),
                (NoError, n_instances.into())
            );
        }
    }
    let key = ServiceKey::new("", "", "orders");
    dns.run(|node, turn| node.records.delete_service(&key, turn))
        .unwrap();
    assert_eq!(
        ["orders.nacos", "public.nacos"].map(|name| dns.code(name, A)),
        [NXDomain; 2]
    );
}

#[test]
fn a_node_without_all_lists_fails_also_while_it_leaves() {
    let mut dns = Fixture::with(|node, _| node.members.push("127.0.0.2:8848".into()));
    assert_eq!(
        ["a.nacos", "nacos", "x.y.z.a.nacos"].map(|name| dns.code(name, A)),
        [ServFail; 3]
    );
    dns.run(|node, turn| node.start_leaving(turn));
    let response = dns.ask("a.nacos", A);
    assert_eq!(
        (response.metadata.response_code, response.authorities.len()),
        (ServFail, 0)
    );
}

#[test]
fn a_single_node_fails_until_it_has_read_its_persistent_instances() {
    let mut dns = Fixture::new();
    dns.node.persistent.expect();
    assert!(!dns.node.is_ready(), "clients would get empty lists");
    assert_eq!(dns.code("a.nacos", A), ServFail);
    dns.run(|node, turn| node.persistent.serve_old(turn));
    assert!(dns.node.is_ready());
    assert_eq!(dns.code("a.nacos", A), NXDomain);
}

#[test]
fn a_leaving_node_answers_and_an_overloaded_one_fails() {
    let mut dns = Fixture::with(|node, _| node.busy_after = Millis(200));
    dns.register("orders", many(1));
    dns.run(|node, turn| node.start_leaving(turn));
    assert_eq!(dns.data("orders.nacos", A), ["10.0.0.0"]);
    dns.node.overload.note_wait(Micros(500_000), dns.now);
    dns.now.mono = Millis(2_001);
    assert_eq!(
        ["orders.nacos", "other.nacos"].map(|name| dns.code(name, A)),
        [ServFail; 2]
    );
}

#[test]
fn only_loopback_and_private_networks_get_a_response() {
    let mut dns = Fixture::new();
    let asked = query("nacos", SOA).to_vec().unwrap();
    let private = "127.0.0.9 10.1.2.3 172.31.0.1 192.168.0.1 ::1 fd00::1 ::ffff:10.0.0.1".split(' ');
    let others = "192.0.2.1 172.32.0.1 169.254.0.1 2001:db8::1 ::ffff:192.0.2.1 0.0.0.0".split(' ');
    for (source, is_answered) in private.map(|ip| (ip, true)).chain(others.map(|ip| (ip, false))) {
        dns.source = source.parse().unwrap();
        for message in [&asked[..], &asked[..13]] {
            assert_eq!(
                dns.respond(message, Transport::Udp).is_some(),
                is_answered,
                "{source}"
            );
        }
    }
}

#[test]
fn above_its_rate_a_network_gets_no_more_bytes_than_it_sends_until_the_next_second() {
    let mut dns = Fixture::with(|node, _| node.limits.push((Limit::DnsRate, 1000)));
    dns.register("orders", many(20));
    let (asked, unknown) = (query("orders.nacos", A), query("other.nacos", A));
    let sizes: Vec<_> = (1..5)
        .map(|host| {
            dns.source = [10, 0, 0, host].into();
            let (response, size) = dns.send(&asked, Transport::Udp);
            (size, response.metadata.truncation)
        })
        .collect();
    assert_eq!(sizes, [(350, false), (350, false), (30, true), (30, true)]);
    let last = (0..9)
        .map(|_| dns.send(&unknown, Transport::Udp).0.metadata)
        .last()
        .unwrap();
    assert_eq!((last.response_code, last.truncation), (NoError, true));
    assert_eq!(dns.send(&asked, Transport::Tcp).1, 350);
    dns.now.mono = Millis(1_000);
    assert_eq!(dns.send(&asked, Transport::Udp).1, 350);
}

/// Lets `prod` borrow from `prod@west`, where `SHOP/Order_Api` has these addresses.
fn borrow_from_west(dns: &Fixture, ips: &[&str], freshness: Freshness) {
    let rule = FallbackRule {
        namespace: "prod".into(),
        group: None,
        service: None,
        sources: vec![FallbackSource {
            namespace: "prod@west".into(),
            group: None,
        }],
        min_instances: 1,
    };
    let list = RemoteList {
        group: "SHOP".into(),
        name: "Order_Api".into(),
        instances: ips.iter().map(|ip| Arc::new(Instance::at(ip, 80))).collect(),
        protection: None,
    };
    dns.run(|node, turn| {
        node.set_fallbacks(FallbackRules::new([rule]), turn);
        node.fallbacks
            .update_remote(&RemoteNamespace::new("prod", "west"), vec![list], freshness, turn);
    });
}

#[test]
fn a_name_and_its_parent_exist_while_a_site_lends_the_service() {
    let mut dns = Fixture::new();
    let names = ["order-api.shop.prod.nacos", "shop.prod.nacos"];
    let endings: [fn(&Fixture); 3] = [
        |dns| borrow_from_west(dns, &["10.2.0.1"], Freshness::Missing),
        |dns| borrow_from_west(dns, &[], Freshness::Current),
        |dns| {
            dns.run(|node, turn| {
                node.fallbacks
                    .remove_remote(&RemoteNamespace::new("prod", "west"), turn)
            })
        },
    ];
    for end in endings {
        for freshness in [Freshness::Current, Freshness::Stale] {
            borrow_from_west(&dns, &["10.2.0.1"], freshness);
            assert_eq!(dns.data(names[0], A), ["10.2.0.1"]);
            assert_eq!(dns.code(names[1], A), NoError);
        }
        end(&dns);
        assert_eq!(names.map(|name| dns.code(name, A)), [NXDomain; 2]);
    }
}

#[test]
fn a_name_fails_over_to_a_site_and_returns() {
    let mut dns = Fixture::new();
    borrow_from_west(&dns, &["10.2.0.1"], Freshness::Current);
    for own in [Some("10.1.0.1"), None, Some("10.1.0.2")] {
        dns.register("prod/SHOP/Order_Api", own.map(|ip| Instance::at(ip, 80)));
        assert_eq!(
            dns.data("order-api.shop.prod.nacos", A),
            [own.unwrap_or("10.2.0.1")]
        );
    }
}

#[test]
fn a_responder_finds_remote_lists_that_were_loaded_before_it() {
    let mut dns = Fixture::new();
    borrow_from_west(&dns, &["10.2.0.1"], Freshness::Stale);
    dns.responder = Responder::new(dns.node.clone(), &DnsSettings::at(([127, 0, 0, 1], 53).into()));
    assert_eq!(dns.data("order-api.shop.prod.nacos", A), ["10.2.0.1"]);
}

#[test]
fn no_label_stands_for_the_namespace_of_a_site() {
    let mut dns = Fixture::new();
    borrow_from_west(&dns, &["10.2.0.1"], Freshness::Current);
    let hashed = dns
        .responder
        .names_of(&ServiceKey::new("prod@west", "SHOP", "Order_Api"))
        .hashed_name;
    for name in [
        "order-api.shop.prod@west.nacos",
        "order-api.shop.prod-west.nacos",
        "prod-west.nacos",
        &hashed,
    ] {
        assert_eq!(dns.code(name, A), NXDomain, "{name}");
    }
    dns.register("prod-west/SHOP/Order_Api", [Instance::at("10.1.0.1", 80)]);
    assert_eq!(dns.data("order-api.shop.prod-west.nacos", A), ["10.1.0.1"]);
    assert_eq!(dns.data("order-api.shop.prod.nacos", A), ["10.2.0.1"]);
}
