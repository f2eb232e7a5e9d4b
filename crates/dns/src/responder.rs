//! Makes the response to one query: checks its source, admits it as a call, finds its name, and writes its records.

use std::net::IpAddr;
use std::sync::Arc;

use fastrand::Rng;
use hickory_proto::op::ResponseCode;
use hickory_proto::rr::{DNSClass, RecordType};
use rollcall_core::model::host_port;
use rollcall_core::registry::Kind;
use rollcall_core::registry::ReadOver;
use rollcall_core::registry::Service;
use rollcall_core::{Limit, Metrics, Now, ServiceKey, ServiceView};
use rollcall_node::rights::Identity;
use rollcall_node::{Call, CallChannel, Node, NodeError, ServingSource, Subject, Verb};
use rollcall_platform::ip_network::Network;
use smallvec::SmallVec;

use crate::asked_name::{AskedName, Records};
use crate::borrowed_names::BorrowedNames;
use crate::host::{self, Host};
use crate::metrics::{DnsMetrics, Dropped, Transport};
use crate::name_index::NameIndex;
use crate::name_index::ServiceDnsNames;
use crate::options::{DnsSettings, MIN_UDP_SIZE};
use crate::query::{Query, Rejection};
use crate::rate_limit::RateLimit;
use crate::response::{self, Response, ZoneFormat};
use crate::targets::{TargetCache, TargetKind, Targets};

/// The memory that a listener uses again for each query.
#[derive(Debug, Default)]
pub struct Scratch {
    response: Vec<u8>,
    sample: Sample,
}

/// The memory for the records of a service.
#[derive(Debug, Default)]
struct Sample {
    rng: Rng,
    targets: Targets,
    /// The addresses of the SRV records so far, with the offsets of their targets.
    addresses: Vec<(IpAddr, usize)>,
}

impl Scratch {
    /// Memory whose samples follow from `seed`. [`Scratch::default`] takes a random one.
    pub fn with_seed(seed: u64) -> Self {
        let mut scratch = Scratch::default();
        scratch.sample.rng.seed(seed);
        scratch
    }
}

/// The service that a name stands for.
enum Found {
    /// On a node without fallback rules, callers get the own list.
    Plain(Arc<Service>),
    /// It may borrow, and need not be listed.
    MayBorrow(ServiceKey),
}

impl Found {
    fn key(&self) -> &ServiceKey {
        match self {
            Found::Plain(service) => &service.key,
            Found::MayBorrow(key) => key,
        }
    }
}

/// Responds to queries for the services of one node. Any thread may call it.
pub struct Responder {
    node: Arc<Node>,
    names: Arc<NameIndex<Arc<Service>>>,
    remote_names: Arc<NameIndex<ServiceKey>>,
    networks: Vec<Network>,
    zone_labels: Vec<String>,
    zone: ZoneFormat,
    name_server: Option<Host>,
    max_addresses: usize,
    targets: TargetCache,
    rate_limit: RateLimit,
    pub(crate) metrics: DnsMetrics,
}

impl Responder {
    /// Indexes the services of `node`, and follows their changes from now on. A node can have only one responder.
    pub fn new(node: Arc<Node>, settings: &DnsSettings) -> Self {
        let names = Arc::new(NameIndex::<Arc<Service>>::new(settings));
        node.registry().observe_listing(names.clone());
        let remote_names = Arc::new(NameIndex::<ServiceKey>::new(settings));
        node.fallbacks.observe_remote_listing(remote_names.clone());
        let mut zone_name = Vec::new();
        host::write_name(&settings.zone, &mut zone_name);
        let name_server = match settings.address.ip() {
            ip if ip.is_unspecified() => {
                host_port::split(node.address()).and_then(|(host, _)| Host::read(host))
            }
            ip => Some(Host::Address(ip)),
        };
        Responder {
            names,
            remote_names,
            networks: settings.networks.clone(),
            zone_labels: settings.zone.split('.').map(str::to_owned).collect(),
            zone: ZoneFormat {
                name: zone_name,
                ttl: settings.ttl,
                udp_size: settings.udp_size,
            },
            name_server,
            max_addresses: match settings.n_answers {
                0 => usize::MAX,
                n_answers => n_answers,
            },
            targets: TargetCache::new(),
            rate_limit: RateLimit::new(node.limits().max(Limit::DnsRate)),
            metrics: DnsMetrics::default(),
            node,
        }
    }

    /// The names of a service, for operators.
    pub fn names_of(&self, service: &ServiceKey) -> ServiceDnsNames {
        self.names.names_of(service)
    }

    /// The name of a service that may exist only through a fallback rule, and then has no hashed name.
    pub fn borrowed_name_of(&self, service: &ServiceKey) -> Option<String> {
        self.borrowed_names().name_of(service)
    }

    fn borrowed_names(&self) -> BorrowedNames<'_> {
        BorrowedNames {
            index: &self.names,
            remote_index: &self.remote_names,
            sources: self.node.fallbacks.sources(),
            rules: self.node.fallbacks.rules(),
        }
    }

    fn find(&self, labels: &[&[u8]]) -> Option<Found> {
        let listed = self.names.find(labels);
        if !self.node.fallbacks.is_used() {
            return listed.map(Found::Plain);
        }
        let key = listed.map(|service| service.key.clone());
        key.or_else(|| self.borrowed_names().find(labels))
            .map(Found::MayBorrow)
    }

    /// Adds the metrics of the DNS port.
    pub fn add_metrics(&self, out: &mut Metrics) {
        self.metrics.write(out);
    }

    pub(crate) fn node(&self) -> &Node {
        &self.node
    }

    /// True when queries from this address are answered. Counts a refusal.
    pub(crate) fn admits(&self, source: IpAddr) -> bool {
        let is_listed = self.networks.iter().any(|network| network.has(source));
        if !is_listed {
            self.metrics.note_dropped(Dropped::Network);
        }
        is_listed
    }

    /// The response to a message from `source`; `None` when it gets none.
    pub fn respond<'a>(
        &self,
        message: &[u8],
        (source, transport): (IpAddr, Transport),
        now: Now,
        scratch: &'a mut Scratch,
    ) -> Option<&'a [u8]> {
        if !self.admits(source) {
            return None;
        }
        let Scratch {
            response: out,
            sample,
        } = scratch;
        let query = match Query::read(message) {
            Ok(query) => query,
            Err(Rejection::NoQuery) => {
                self.metrics.note_dropped(Dropped::Malformed);
                return None;
            }
            Err(Rejection::Error(metadata, edns, code)) => {
                self.metrics.note_response(transport, code, false);
                response::write_error(&metadata, edns, code, &self.zone, out);
                return Some(out);
            }
        };
        let limit = match (transport, query.edns) {
            (Transport::Tcp, _) => u16::MAX,
            (Transport::Udp, Some(edns)) => edns.udp_size.min(self.zone.udp_size).max(MIN_UDP_SIZE),
            (Transport::Udp, None) => MIN_UDP_SIZE,
        };
        let mut response = Response::new(&query, &self.zone, limit, out);
        let mut code = self.answer(&query, (source, transport), now, sample, &mut response);
        if !response.has_answers() && matches!(code, ResponseCode::NoError | ResponseCode::NXDomain) {
            response.add_negative_soa();
        }
        self.metrics
            .note_response(transport, code, response.has_answers());
        let amplifies = transport == Transport::Udp && response.size() > message.len();
        if amplifies && !self.rate_limit.take(source, response.size(), now.mono) {
            self.node.limits().refuse(Limit::DnsRate);
            response.remove_records();
            response.set_truncated();
            code = ResponseCode::NoError;
        }
        if response.is_truncated() {
            self.metrics.truncated.add();
        }
        response.finish(code);
        Some(out)
    }

    /// Adds the answers to a query, and returns the code of the response.
    fn answer(
        &self,
        query: &Query<'_>,
        (source, transport): (IpAddr, Transport),
        now: Now,
        sample: &mut Sample,
        response: &mut Response<'_>,
    ) -> ResponseCode {
        if query.edns.is_some_and(|edns| edns.version > 0) {
            return ResponseCode::BADVERS;
        }
        let (question, asked_type) = (&query.question, query.question.query_type);
        let labels: SmallVec<&[u8], 12> = question.name.iter().collect();
        let is_served = matches!(question.query_class, DNSClass::IN | DNSClass::ANY)
            && !matches!(asked_type, RecordType::AXFR | RecordType::IXFR);
        let Some(labels) = self.below_zone(&labels).filter(|_| is_served) else {
            return ResponseCode::Refused;
        };
        let name = AskedName::read(labels);
        let Ok(service) = self.admit(name, now) else {
            return ResponseCode::ServFail;
        };
        match (name, service) {
            (AskedName::Service { cluster, records, .. }, Some(service)) => {
                let Some(view) = self.read(service, source, now) else {
                    return ResponseCode::ServFail;
                };
                let is_any = asked_type == RecordType::ANY;
                for kind in kinds(asked_type, records) {
                    let most = match kind {
                        _ if is_any => 1, // RFC 8482
                        TargetKind::Cname => 1,
                        TargetKind::Srv => usize::MAX,
                        TargetKind::A | TargetKind::Aaaa => self.max_addresses,
                    };
                    let is_whole = self.add_targets(&view, cluster, *kind, most, sample, response);
                    // Over TCP there is no way to more, so the client gets a part.
                    if !is_whole && transport == Transport::Udp {
                        response.set_truncated();
                    }
                    if response.has_answers() {
                        break;
                    }
                }
            }
            (
                AskedName::Service {
                    labels, has_prefix, ..
                },
                None,
            ) => {
                // A resolver that minimises its queries stops at the first NXDOMAIN (RFC 8020).
                if has_prefix || !self.is_parent(labels, now) {
                    return ResponseCode::NXDomain;
                }
            }
            (AskedName::Apex, _) => match (asked_type, &self.name_server) {
                (RecordType::SOA | RecordType::ANY, _) => response.add_soa(),
                (RecordType::NS, Some(server)) => response.add_name_server(server),
                _ => {}
            },
            (AskedName::Address(address), _) => {
                let own_type = if address.is_ipv4() {
                    RecordType::A
                } else {
                    RecordType::AAAA
                };
                if [own_type, RecordType::ANY].contains(&asked_type) {
                    response.add_address(address);
                }
            }
            (AskedName::Addresses, _) => {}
            (AskedName::Impossible, _) => return ResponseCode::NXDomain,
        }
        ResponseCode::NoError
    }

    /// The list of a service, unless it may be wrong.
    fn read(&self, service: Found, source: IpAddr, now: Now) -> Option<Arc<ServiceView>> {
        let lists = &self.node.lists;
        let view = match service {
            Found::Plain(service) => {
                service.last_reads.note(ReadOver::Dns, source, now.wall);
                let view = service.shown();
                (!view.is_empty() || !lists.awaits_providers(Some(&service.key), now)).then_some(view)?
            }
            Found::MayBorrow(key) => lists.serve_query(&key, ReadOver::Dns, source, now).ok()?.view,
        };
        (!self.may_be_outdated(&view)).then_some(view)
    }

    /// True for a list of persistent instances while other members have a newer store. Resolvers then ask one of those.
    fn may_be_outdated(&self, view: &ServiceView) -> bool {
        self.node.store_lag.is_behind_majority()
            && (self.node.registry().services().kind_of(view.service()) == Some(Kind::Persistent)
                || view.instances().any(|instance| instance.is_persistent))
    }

    /// True when a name that queries may read ends with these labels, which stand for no service.
    fn is_parent(&self, labels: &[&[u8]], now: Now) -> bool {
        let scope = self.node.rights().scope(&Identity::Dns, now);
        let is_shown = |namespace: &str| scope.shows(Subject::Services(Some(namespace)));
        self.names.is_parent(labels, is_shown)
            || (self.node.fallbacks.is_used() && self.borrowed_names().is_parent(labels, is_shown))
            || match AskedName::read_as_parent(labels) {
                AskedName::Addresses => true,
                name @ AskedName::Service { .. } => !matches!(self.admit(name, now), Ok(None)),
                _ => false,
            }
    }

    /// The labels before those of the zone; `None` for a name outside it.
    fn below_zone<'a>(&self, labels: &'a [&'a [u8]]) -> Option<&'a [&'a [u8]]> {
        let (below, zone) = labels.split_at_checked(labels.len().checked_sub(self.zone_labels.len())?)?;
        let is_same = |(asked, own): (&&[u8], &String)| asked.eq_ignore_ascii_case(own.as_bytes());
        zone.iter().zip(&self.zone_labels).all(is_same).then_some(below)
    }

    /// Passes the query through admission control. Returns the service of the name, if it exists and queries may read it.
    fn admit(&self, name: AskedName<'_>, now: Now) -> Result<Option<Found>, NodeError> {
        // Admission needs the service. So check before the look-up that the lack of one means something.
        if !self.node.is_complete() {
            return Err(NodeError::NotReady);
        }
        let may_lack_names = self.node.serving_source() == ServingSource::Nothing
            || self.node.lists.awaits_store()
            || self.node.lists.awaits_providers(None, now)
            || self.node.rights().refuses_all_clients();
        let (service, otherwise) = match name {
            AskedName::Service { labels, .. } => (self.find(labels), Subject::Services(None)),
            _ => (None, Subject::Public),
        };
        let call = Call {
            subjects: &[service
                .as_ref()
                .map_or(otherwise, |service| Subject::from(service.key()))],
            identity: &Identity::Dns,
            ..Call::without_subject(CallChannel::Request, Verb::Read)
        };
        let service = match self.node.admission.admit(&call, now) {
            Ok(_) => service,
            Err(NodeError::Denied(_)) => None,
            Err(error) => return Err(error),
        };
        // Resolvers would keep "no such name".
        let is_unknown = service.is_none() && matches!(name, AskedName::Service { .. });
        match is_unknown && may_lack_names {
            true => Err(NodeError::Uninformed),
            false => Ok(service),
        }
    }

    /// Adds a weighted sample of at most `most` targets. Returns false when the response has no room for all of them: it then
    /// has the same ones for each query, because proxies take a target that is missing for one that is gone.
    fn add_targets(
        &self,
        view: &ServiceView,
        cluster: Option<&[u8]>,
        kind: TargetKind,
        most: usize,
        sample: &mut Sample,
        response: &mut Response<'_>,
    ) -> bool {
        let (rng, addresses) = (&mut sample.rng, &mut sample.addresses);
        addresses.clear();
        let is_whole = self
            .targets
            .with(view, cluster, kind, &mut sample.targets, |targets| {
                let cut = response.cut(kind, targets.hosts().take(most));
                for _ in 0..most {
                    let Some((target, weight)) = targets.draw(cut.unwrap_or(usize::MAX), rng) else {
                        break;
                    };
                    let is_added = match (kind, target.host.address()) {
                        (TargetKind::A | TargetKind::Aaaa, Some(address)) => response.add_address(address),
                        (TargetKind::Cname, _) => response.add_cname(&target.host),
                        (_, address) => {
                            let offset = response.add_srv(weight, target.port, &target.host);
                            addresses.extend(address.zip(offset));
                            offset.is_some()
                        }
                    };
                    if !is_added {
                        return false;
                    }
                }
                cut.is_none()
            });
        addresses.sort_unstable();
        addresses.dedup_by_key(|(address, _)| *address);
        for (address, offset) in addresses {
            response.add_target_address(*offset, *address);
        }
        is_whole
    }
}

/// The kinds of targets that answer a query. The first one that a service has counts.
fn kinds(asked_type: RecordType, records: Records) -> &'static [TargetKind] {
    match (asked_type, records) {
        (RecordType::A, Records::All) => &[TargetKind::A, TargetKind::Cname],
        (RecordType::AAAA, Records::All) => &[TargetKind::Aaaa, TargetKind::Cname],
        (RecordType::CNAME, Records::All) => &[TargetKind::Cname],
        (RecordType::ANY, Records::All) => &[TargetKind::A, TargetKind::Aaaa, TargetKind::Srv],
        (RecordType::SRV | RecordType::ANY, Records::All | Records::OnlySrv) => &[TargetKind::Srv],
        _ => &[],
    }
}
