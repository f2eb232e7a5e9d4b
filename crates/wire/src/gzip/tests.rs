//! Compressed lists unpack to exactly the plain ones.

use std::io::Read;
use std::sync::Arc;

use flate2::bufread::GzDecoder;
use rollcall_core::registry::AnswerBudget;
use rollcall_core::{Instance, Metadata, Millis, ServiceKey, ServiceView};

use super::*;
use crate::generation::Generation;
use crate::service_info::{self, Header};

/// Checks the CRC and the length, and that nothing follows the member.
fn unpacked(mut member: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut text = Vec::new();
    GzDecoder::new(&mut member).read_to_end(&mut text)?;
    match member {
        [] => Ok(text),
        _ => Err(std::io::Error::other("bytes follow the member")),
    }
}

fn empty(budget: usize) -> ServiceView {
    let budget = Arc::new(AnswerBudget::new(budget));
    ServiceView::empty(ServiceKey::new("", "", "orders"), 0, budget)
}

fn header(clusters: Option<&rollcall_core::ClusterFilter>) -> Header<'_> {
    Header {
        name: Some("orders"),
        group: Some("DEFAULT_GROUP"),
        clusters,
        last_ref_time: Millis(17),
        cache: Millis(10_000),
        generation: Generation::Two,
    }
}

/// Reads a list in both forms, with `around` before and after it. Returns their lengths, if there is a compressed one.
fn read_both(
    view: &Arc<ServiceView>,
    header: Header<'_>,
    healthy_only: bool,
    around: &[u8],
) -> Option<(usize, usize)> {
    let [both, plain] = [Coding::Gzip, Coding::Plain].map(|coding| {
        let mut document = Document::from(around.to_vec());
        service_info::write_view(&mut document, header, view, healthy_only, coding);
        document.extend_from_slice(around);
        document.prepend(b"frame");
        document
    });
    assert!(member(&plain, 5).is_none());
    let (compressed, plain) = (member(&both, 5), plain.into_bytes());
    assert_eq!(both.n_bytes(), Some(plain.len()));
    assert!(both.into_bytes() == plain);
    let compressed = compressed?;
    let (n_bytes, compressed) = (compressed.n_bytes(), compressed.into_bytes());
    assert_eq!(n_bytes, Some(compressed.len()));
    assert!(unpacked(&compressed).unwrap() == plain[5..]);
    Some((plain.len(), compressed.len()))
}

fn random_text(random: &mut fastrand::Rng, n_characters: usize) -> String {
    let kinds = ['\0'..='\u{7f}', 'a'..='b', '一'..='龥', '😀'..='🙏'];
    let kind = kinds[random.usize(..kinds.len())].clone();
    (0..n_characters).map(|_| random.char(kind.clone())).collect()
}

/// Sets or removes a run of neighbouring rows, so that whole chunks are disabled, unhealthy, merged and removed too.
fn randomly_changed(view: &ServiceView, random: &mut fastrand::Rng) -> ServiceView {
    let (first, kind) = (random.u16(..300), random.u8(..10));
    let n_rows = [1, 1, 10, 100][random.usize(..4)];
    let changes = Vec::from_iter((first..first + n_rows).map(|port| {
        let mut instance = Instance::at("10.0.0.1", port);
        instance.cluster = if port % 3 == 0 && port > 100 { "b" } else { "a" }.into();
        (instance.enabled, instance.healthy) = (kind != 0, kind != 1);
        let n_characters = if random.u8(..) == 0 {
            30_000
        } else {
            random.usize(..100)
        };
        instance.metadata = Metadata::from_pairs([("note".into(), random_text(random, n_characters).into())]);
        (instance.row_key(), (kind != 2).then(|| Arc::new(instance)))
    }));
    let further = |key: &rollcall_core::RowKey| {
        let entry = Instance {
            cluster: key.cluster.clone(),
            weight: 2.0,
            ..Instance::at(&key.ip, key.port)
        };
        Vec::from_iter((kind == 3).then(|| Arc::new(entry)))
    };
    let protection = [None, None, Some(0.5), Some(1.0)][random.usize(..4)];
    view.changed_with_entries(view.version() + 1, &changes, protection, &further)
}

#[test]
fn after_any_changes_and_with_any_filter_a_compressed_message_unpacks_to_the_plain_one() {
    let number = |name| std::env::var(name).ok().map(|text| text.parse().unwrap());
    let first = number("ROLLCALL_SEED").unwrap_or(0);
    for seed in first..first + number("ROLLCALL_SEEDS").unwrap_or(4) {
        println!("ROLLCALL_SEED={seed}");
        let mut random = fastrand::Rng::with_seed(seed);
        for budget in [64 << 20, random.usize(..300_000)] {
            let (mut view, mut n_compressed) = (Arc::new(empty(budget)), 0);
            for _ in 0..40 {
                view = Arc::new(randomly_changed(&view, &mut random));
                let clusters = ["", "", "a", "b", "b,a", "none"][random.usize(..6)].into();
                let mut header = header(Some(&clusters));
                header.generation =
                    [Generation::Two, Generation::Three, Generation::TwoDistinct][random.usize(..3)];
                // A stored block has at most 65,535 bytes.
                let around = vec![b' '; [0, 100, 100, random.usize(65_300..65_600)][random.usize(..4)]];
                n_compressed += read_both(&view, header, random.bool(), &around).iter().count();
            }
            assert!(n_compressed > 0 || budget < 64 << 20, "no list was compressed");
        }
    }
}

/// A list with random addresses in two clusters.
fn typical(
    n_rows: usize,
    metadata: impl Fn(&mut fastrand::Rng) -> Vec<(&'static str, String)>,
) -> Arc<ServiceView> {
    let mut random = fastrand::Rng::with_seed(1);
    let rows = Vec::from_iter((0..n_rows).map(|number| {
        let mut instance = Instance::at(&format!("10.8.{}.{}", random.u8(..), random.u8(..)), 20_880);
        instance.cluster = if number % 2 == 0 { "a" } else { "b" }.into();
        let pairs = metadata(&mut random).into_iter();
        instance.metadata = Metadata::from_pairs(pairs.map(|(key, value)| (key.into(), value.into())));
        (instance.row_key(), Some(Arc::new(instance)))
    }));
    Arc::new(empty(1 << 20).changed(1, &rows, None))
}

#[test]
fn typical_lists_shrink_to_a_fifteenth_for_dubbo_and_a_tenth_for_spring() {
    const DUBBO: &str = "anyhost=true application=order-provider background=false category=providers deprecated=false \
        dubbo=2.0.2 dynamic=true file-cache=true generic=false interface=com.example.shop.order.api.OrderService \
        methods=cancelOrder,createOrder,findOrder,listOrders,payOrder path=com.example.shop.order.api.OrderService \
        prefer.serialization=fastjson2,hessian2 protocol=dubbo release=3.2.16 revision=1.0.0 service-name-mapping=true \
        side=provider version=1.0.0";
    let dubbo = typical(500, |random| {
        let same = DUBBO.split(' ').filter_map(|pair| pair.split_once('='));
        let started = 1_760_000_000_000 + random.u64(..86_400_000);
        let own = [
            ("pid", random.u16(..).to_string()),
            ("timestamp", started.to_string()),
        ];
        same.map(|(key, value)| (key, value.into())).chain(own).collect()
    });
    let spring = typical(100, |_| {
        vec![("preserved.register.source", "SPRING_CLOUD".into())]
    });
    for (view, factor) in [(dubbo, 15), (spring, 10)] {
        for clusters in ["", "a"] {
            let (plain, compressed) = read_both(&view, header(Some(&clusters.into())), false, b"").unwrap();
            assert!(
                compressed * factor <= plain,
                "{clusters:?}: {compressed} of {plain}"
            );
        }
    }
}

#[test]
fn a_member_keeps_no_view_and_names_the_long_text_that_it_keeps() {
    let view = typical(300, |random| {
        vec![("id", (0..500).map(|_| random.alphanumeric()).collect())]
    });
    let mut document = Document::default();
    service_info::write_view(&mut document, header(None), &view, false, Coding::Gzip);
    let compressed = member(&document, 0).unwrap();
    drop(document);
    assert_eq!(Arc::strong_count(&view), 1);
    let n_kept: usize = compressed.kept_texts().iter().map(|text| text.len()).sum();
    assert!(
        n_kept > 100_000 && compressed.n_bytes().unwrap() - n_kept < 300,
        "{n_kept}"
    );
}

#[test]
fn the_decoder_of_these_tests_is_strict() {
    let mut document = Document::default();
    let view = typical(100, |_| Vec::new());
    service_info::write_view(&mut document, header(None), &view, false, Coding::Gzip);
    let good = member(&document, 0).unwrap().into_bytes().to_vec();
    assert!(unpacked(&good).is_ok());
    for from_end in [8, 4] {
        let mut bad = good.clone();
        bad[good.len() - from_end] ^= 1;
        assert!(unpacked(&bad).is_err(), "the CRC and the length");
    }
    assert!(unpacked(&good.repeat(2)).is_err());
    assert!(unpacked(&good[..good.len() - 1]).is_err());
}
