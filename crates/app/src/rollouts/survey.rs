//! Finds the listeners to a configuration at all members, joins them with instances, and asks their health paths.

use std::collections::{BTreeMap, HashMap};

use futures_util::future::{OptionFuture, join};
use futures_util::{StreamExt, stream};
use rollcall_api_types::MissingMember;
use rollcall_consensus::parts::configurations::hex;
use rollcall_core::ConfigurationKey;
use rollcall_core::model::host;
use rollcall_node::Node;
use rollcall_node::rights::Scope;
use rollcall_rollout::{Address, Rollout, Survey};
use smol_str::SmolStr;

use crate::application::Application;
use crate::configs::listeners;
use crate::rollouts::state::MAX_PROBES;
use crate::sender::Sender;

/// The cluster itself, as the sender of questions.
pub(super) fn cluster() -> Sender {
    Sender {
        scope: Scope::Everything,
        ..Sender::default()
    }
}

/// A survey without probes, and the members that have not responded. `md5` is that of the content of the rollout.
pub(super) async fn look(
    app: &Application,
    key: &ConfigurationKey,
    rollout: &Rollout,
    md5: [u8; 16],
) -> (Survey, Vec<MissingMember>) {
    let began = app.executor().now().mono.0;
    let (found, missing) = listeners::present(app, &cluster(), key).await;
    let mut addresses: BTreeMap<_, _> = rollout
        .chosen
        .keys()
        .map(|ip| (ip.clone(), Address::default()))
        .collect();
    let joining = app.scans().run(move |node| {
        let md5 = Some(hex(&md5));
        // A client says its own address, and a gray release is a list of them.
        for one in found
            .into_iter()
            .filter(|one| host::ip_of(&one.ip).is_some() && !one.ip.contains(',') && one.ip == one.ip.trim())
        {
            let address = addresses.entry(one.ip).or_default();
            address.listens = true;
            address.is_behind |= one.md5 != md5;
            address.application = address.application.take().max(one.app);
        }
        add_instances(node, &mut addresses);
        addresses
    });
    let silent_member = missing.first().map(|member| member.node.clone());
    (
        Survey {
            began,
            addresses: joining.await,
            silent_member,
            has_bridge: app.configurations().check_no_upstream("a rollout").is_err(),
            check: None,
        },
        missing,
    )
}

fn add_instances(node: &Node, addresses: &mut BTreeMap<SmolStr, Address>) {
    let mut by_ip: HashMap<_, _> = addresses
        .iter_mut()
        .map(|(ip, address)| (host::canonical(ip), address))
        .collect();
    node.registry().each_service(|service| {
        for instance in service.view().instances().filter(|instance| instance.enabled) {
            if let Some(address) = by_ip.get_mut(&*host::canonical(&instance.ip)) {
                address.ports.insert(instance.port);
                address.has_healthy_instance |= instance.healthy;
                address.cluster = address
                    .cluster
                    .take()
                    .max(Some((service.key.name().into(), instance.cluster.clone())));
            }
        }
    });
}

/// Adds the results of the health paths and of the check URL.
pub(super) async fn probe(app: &Application, rollout: &Rollout, survey: &mut Survey, with_next: bool) {
    let (rollouts, plan) = (app.rollouts(), &rollout.plan);
    let (Some(prober), Some(checker)) = (app.executor().prober(), &rollouts.checker) else {
        return;
    };
    let path = plan.health_path.as_deref().unwrap_or_default();
    let ask = |(ip, port): (SmolStr, u16)| async move {
        let _place = rollouts.probes.take().await;
        (prober.passes(&ip, port, path).await, ip, port)
    };
    // One rollout leaves places for the others.
    let asking = stream::iter(rollout.probes(survey, with_next))
        .map(ask)
        .buffer_unordered(MAX_PROBES as usize / 2);
    let checking = OptionFuture::from(plan.check_url.as_deref().map(|url| checker.responds_with_ok(url)));
    let (results, check): (Vec<_>, _) = join(asking.collect(), checking).await;
    survey.check = check;
    for (passes, ip, port) in results {
        if let Some((address, passes)) = survey.addresses.get_mut(&ip).zip(passes) {
            address.probes.insert(port, passes);
        }
    }
}

/// A survey from which a step can begin.
pub(super) async fn for_step(
    app: &Application,
    key: &ConfigurationKey,
    rollout: &Rollout,
    md5: [u8; 16],
) -> Survey {
    let (mut survey, _) = look(app, key, rollout, md5).await;
    probe(app, rollout, &mut survey, true).await;
    survey
}
