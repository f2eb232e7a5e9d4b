//! Applications, their processes, and where they run.

use fastrand::Rng;
use rollcall_core::model::audience::Channel;

pub(crate) const PROXY: &str = "10.9.9.9";

/// What the new content does to the processes of an application.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Harm {
    None,
    /// A process ends soon, and is restarted.
    Crashes,
    /// The same, before it can listen again.
    CrashesAtFetch,
    /// It deregisters, ends, and is restarted.
    Exits,
    /// Its health path fails while it has the content.
    Sickens,
    /// Its instance is unhealthy for a moment.
    Flickers,
    /// The health paths of all processes fail while it has the content.
    DrainsDatabase,
    /// It runs on, but cannot start.
    StopsStart,
}

/// Where processes run.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Layout {
    OwnAddresses,
    OneHost,
    /// Three hosts, each with some processes of some applications.
    MixedHosts,
    /// Each has its own address, but all come through a proxy that does not name it.
    Proxy,
    /// All state one inner address, and register that of their machine.
    Containers,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct App {
    pub(crate) size: usize,
    pub(crate) harm: Harm,
    pub(crate) polls: bool,
    pub(crate) registers: bool,
    /// Its instances respond to the health path.
    pub(crate) has_path: bool,
    pub(crate) is_named: bool,
    /// Stands for the set of configurations to which it listens.
    pub(crate) configurations: u64,
}

impl App {
    /// One that registers over gRPC, and has the health path.
    pub(crate) fn web(size: usize, harm: Harm) -> Self {
        App {
            size,
            harm,
            polls: false,
            registers: true,
            has_path: true,
            is_named: false,
            configurations: 0,
        }
    }

    pub(crate) fn worker(size: usize, harm: Harm) -> Self {
        App {
            registers: false,
            ..App::web(size, harm)
        }
    }
}

/// A layout with one to three applications, of which at least one suffers `harm`. Something tells them apart.
pub(crate) fn random_fleet(random: &mut Rng, harm: Harm) -> (Layout, Vec<App>) {
    use Layout::{Containers, MixedHosts, OneHost, OwnAddresses, Proxy};
    let layout = [OwnAddresses, OneHost, MixedHosts, Proxy, Containers][random.usize(..5)];
    let n_apps = random.usize(1..=3);
    let victim = random.usize(..n_apps);
    let mut apps: Vec<App> = Vec::new();
    for number in 0..n_apps {
        let mut app = App {
            polls: random.u8(..4) == 0,
            registers: random.u8(..4) > 0
                || (number == victim && matches!(harm, Harm::Flickers | Harm::Exits)),
            has_path: random.u8(..5) > 0,
            is_named: random.u8(..4) == 0,
            configurations: number as u64 + 1,
            ..App::web(
                random.usize(1..=8),
                if number == victim { harm } else { Harm::None },
            )
        };
        // Its service is enough.
        if app.registers && !app.polls && matches!(layout, OwnAddresses | Containers | Proxy) {
            app.configurations = 0;
        }
        apps.push(app);
    }
    (layout, apps)
}

/// How far a process is in its life.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Phase {
    /// It listens, and registers at this time.
    Starting(u64),
    Up,
    /// It has deregistered, and ends at this time.
    Draining(u64),
    /// It starts at this time.
    Stopped(u64),
}

#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) app: usize,
    /// The address that its node sees.
    pub(crate) ip: String,
    pub(crate) remote_ip: Option<String>,
    /// Where its instance is.
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) channel: Channel,
    pub(crate) node: usize,
    pub(crate) phase: Phase,
    /// It is connected to no node before this time.
    pub(crate) away_until: u64,
    /// The same of its second connection, which registers. Its instance stays listed.
    pub(crate) publisher_away_until: u64,
    pub(crate) has_content: bool,
    pub(crate) is_deaf: bool,
    pub(crate) is_sick: bool,
    /// It starts at another address next time.
    pub(crate) relocates: bool,
}

impl Process {
    /// `number` makes its addresses.
    pub(crate) fn new(layout: Layout, app: usize, polls: bool, number: usize) -> Self {
        let own = format!(
            "10.{}.{}.{}",
            number / 10_000,
            100 + number / 100 % 100,
            100 + number % 100
        );
        let (ip, remote_ip, host) = match layout {
            Layout::OwnAddresses => (own.clone(), None, own),
            Layout::OneHost => ("10.0.0.5".to_owned(), None, "10.0.0.5".to_owned()),
            Layout::MixedHosts => {
                let host = format!("10.0.0.{}", number * number % 5);
                (host.clone(), None, host)
            }
            Layout::Proxy if polls => (PROXY.to_owned(), None, own),
            Layout::Proxy => (own.clone(), Some(PROXY.to_owned()), own),
            Layout::Containers if polls => (own.clone(), None, own),
            Layout::Containers => ("172.17.0.2".to_owned(), Some(own.clone()), own),
        };
        Process {
            app,
            ip,
            remote_ip,
            host,
            port: 8000 + number as u16,
            channel: if polls {
                Channel::Http
            } else {
                Channel::Connection(number as u64)
            },
            node: number % 3,
            phase: Phase::Up,
            away_until: 0,
            publisher_away_until: 0,
            has_content: false,
            is_deaf: false,
            is_sick: false,
            relocates: false,
        }
    }
}
