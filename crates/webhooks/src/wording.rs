//! The sentences of chat messages, in English and Chinese. The Chinese ones use the terms of the console.

use rollcall_api_types::Time;
use rollcall_api_types::events::Cause;
use rollcall_api_types::webhooks::WebhookLanguage;
use rollcall_core::Millis;

use crate::payload::{ConfigData, Event, NoticeData, ServiceData, Why};

// The sentences about proposals and rollouts. `{}` stands for the configuration.
const OPENED: [&str; 2] = ["A change of {} waits for a review", "配置 {} 的变更等待审核"];
const CLOSED: [&str; 2] = ["A proposal for {} was closed", "配置 {} 的变更申请已关闭"];
const ADVANCED: [&str; 2] = ["The rollout of {} goes on", "配置 {} 正在分批发布"];
const PAUSED: [&str; 2] = [
    "🟡 The rollout of {} waits for a person",
    "🟡 配置 {} 的分批发布已暂停",
];
const PROMOTED: [&str; 2] = [
    "🟢 The rollout of {} has reached everybody",
    "🟢 配置 {} 已全量发布",
];
const STOPPED: [&str; 2] = ["🔴 The rollout of {} has stopped", "🔴 配置 {} 的分批发布已终止"];
const ALARM: [&str; 2] = [
    "🔴 A bad sign has followed the rollout of {}",
    "🔴 配置 {} 全量发布后出现异常",
];

/// Makes the sentences of one chat.
pub(crate) struct Wording<'a> {
    pub(crate) language: WebhookLanguage,
    /// Makes a text of a client harmless.
    pub(crate) plain: &'a dyn Fn(&str) -> String,
}

/// Formats the first text for English, and the second one for Chinese.
macro_rules! say {
    ($wording:expr, $english:literal, $chinese:literal) => {
        $wording.pick(format!($english), format!($chinese))
    };
}

impl Wording<'_> {
    fn pick<T>(&self, english: T, chinese: T) -> T {
        match self.language {
            WebhookLanguage::English => english,
            WebhookLanguage::Chinese => chinese,
        }
    }

    pub(crate) fn heading(&self, cluster: &str) -> String {
        let cluster = (self.plain)(cluster);
        say!(self, "Rollcall, cluster {cluster}", "Rollcall，集群 {cluster}")
    }

    /// The numbers of the events without a line, by type.
    pub(crate) fn not_shown<'k>(&self, counts: impl Iterator<Item = (&'k str, usize)>) -> String {
        let counts: Vec<_> = counts
            .map(|(kind, n)| say!(self, "{n} {kind}", "{n} 条 {kind}"))
            .collect();
        let counts = counts.join(self.pick(", ", "，"));
        say!(self, "Not shown: {counts}", "未显示：{counts}")
    }

    /// Such as `3 min ago, 2030-01-31 08:00:00 UTC`.
    pub(crate) fn time(&self, time: Time, age: Millis) -> String {
        let (n, unit) = match age.0 / 1000 {
            seconds @ ..120 => (seconds, self.pick("s", "秒")),
            seconds @ ..7200 => (seconds / 60, self.pick("min", "分钟")),
            seconds => (seconds / 3600, self.pick("h", "小时")),
        };
        let time = time.to_string().replace('T', " ");
        let time = time.split('.').next().unwrap_or_default();
        say!(self, "{n} {unit} ago, {time} UTC", "{n} {unit}前，{time} UTC")
    }

    pub(crate) fn line(&self, event: &Event) -> String {
        match event {
            Event::ServiceChanged(data) => {
                let (name, usable, why) = self.service(data);
                say!(
                    self,
                    "Service {name} changed: {usable}{why}",
                    "服务 {name} 的实例已变更：{usable}{why}"
                )
            }
            Event::ServiceEmpty(data) => {
                let (name, _, why) = self.service(data);
                say!(
                    self,
                    "🔴 Service {name} has no usable instance{why}",
                    "🔴 服务 {name} 没有可用实例{why}"
                )
            }
            Event::ServiceRecovered(data) => {
                let (name, usable, why) = self.service(data);
                say!(
                    self,
                    "🟢 Service {name} has recovered: {usable}{why}",
                    "🟢 服务 {name} 已恢复：{usable}{why}"
                )
            }
            Event::ConfigChanged(data) => {
                let (name, why) = self.configuration(data);
                say!(
                    self,
                    "Configuration {name} was published{why}",
                    "配置 {name} 已发布{why}"
                )
            }
            Event::ConfigRemoved(data) => {
                let (name, why) = self.configuration(data);
                say!(
                    self,
                    "Configuration {name} was removed{why}",
                    "配置 {name} 已删除{why}"
                )
            }
            Event::MemberDown(data) => {
                let (address, why) = ((self.plain)(&data.address), self.explanation(&data.why));
                say!(
                    self,
                    "🔴 Member {address} is down{why}",
                    "🔴 节点 {address} 已下线{why}"
                )
            }
            Event::MemberUp(data) => {
                let address = (self.plain)(&data.address);
                say!(
                    self,
                    "🟢 Member {address} is up again",
                    "🟢 节点 {address} 已重新上线"
                )
            }
            Event::ProposalOpened(data) => self.notice(data, OPENED),
            Event::ProposalClosed(data) => self.notice(data, CLOSED),
            Event::RolloutAdvanced(data) => self.notice(data, ADVANCED),
            Event::RolloutPaused(data) => self.notice(data, PAUSED),
            Event::RolloutPromoted(data) => self.notice(data, PROMOTED),
            Event::RolloutStopped(data) => self.notice(data, STOPPED),
            Event::RolloutAlarm(data) => self.notice(data, ALARM),
            Event::Dropped { count } => say!(
                self,
                "Events that could not be delivered, and are lost: {count}",
                "有 {count} 条事件无法送达，已丢弃"
            ),
            Event::Test { webhook } => {
                let name = (self.plain)(webhook);
                say!(
                    self,
                    "This is a test of the webhook {name}",
                    "这是 Webhook {name} 的测试消息"
                )
            }
        }
    }

    fn notice(&self, data: &NoticeData, [english, chinese]: [&str; 2]) -> String {
        let name = self.place(&data.namespace, &data.group, &data.name);
        let why = match (&data.by, data.reason.as_deref().map(self.plain)) {
            (Some(_), _) => self.explanation(&Why {
                cause: Cause::Operator,
                by: data.by.clone(),
                reason: data.reason.clone(),
            }),
            (None, Some(reason)) => say!(self, ": {reason}", "：{reason}"),
            (None, None) => String::new(),
        };
        self.pick(english, chinese).replace("{}", &name) + &why
    }

    fn place(&self, namespace: &str, group: &str, name: &str) -> String {
        (self.plain)(&format!("{namespace}/{group}/{name}"))
    }

    /// Its name, its instances, and the explanation.
    fn service(&self, data: &ServiceData) -> (String, String, String) {
        let (usable, all) = (data.after.usable, data.after.instances);
        (
            self.place(&data.namespace, &data.group, &data.name),
            say!(
                self,
                "{usable} of {all} instances usable",
                "{all} 个实例中 {usable} 个可用"
            ),
            self.explanation(&data.why),
        )
    }

    /// Its name, and the explanation.
    fn configuration(&self, data: &ConfigData) -> (String, String) {
        let gray = data.gray.as_deref().map(self.plain);
        let gray = gray.map(|gray| say!(self, ", gray release {gray},", " 的灰度版本 {gray}"));
        let name = self.place(&data.namespace, &data.group, &data.name) + &gray.unwrap_or_default();
        (name, self.explanation(&data.why))
    }

    /// Such as ` (deregistered, by ann): moving`.
    fn explanation(&self, why: &Why) -> String {
        let author = why
            .by
            .as_ref()
            .and_then(|by| by.user.as_deref().or(by.ip.as_deref()));
        let author = author
            .map(self.plain)
            .map(|author| say!(self, "by {author}", "操作者 {author}"));
        let cause = (why.cause != Cause::Operator || author.is_none()).then(|| self.cause(why.cause));
        let parts: Vec<_> = cause.into_iter().chain(author.as_deref()).collect();
        let parts = parts.join(self.pick(", ", "，"));
        let reason = why.reason.as_deref().map(self.plain);
        let reason = reason.map(|reason| say!(self, ": {reason}", "：{reason}"));
        say!(self, " ({parts})", "（{parts}）") + &reason.unwrap_or_default()
    }

    fn cause(&self, cause: Cause) -> &'static str {
        let (english, chinese) = match cause {
            Cause::Operator => ("by an operator", "运维操作"),
            Cause::Registered => ("registered", "已注册"),
            Cause::Deregistered => ("deregistered", "已注销"),
            Cause::ConnectionClosed => ("the client's connection closed", "客户端连接已关闭"),
            Cause::ConnectionSilent => ("the client stopped responding", "客户端无响应"),
            Cause::CutOff => ("a node cut the client off", "客户端被节点断开"),
            Cause::Replaced => ("replaced by its client", "已被其客户端替换"),
            Cause::AccountLocked => ("the client's account was locked", "客户端的账号已锁定"),
            Cause::AccountRemoved => ("the client's account was removed", "客户端的账号已删除"),
            Cause::TokenExpired => ("the client's token has expired", "客户端的令牌已过期"),
            Cause::MoveFailed => (
                "the client did not arrive at another node",
                "客户端未能迁移到其他节点",
            ),
            Cause::BeatsRefused => ("heartbeats refused", "心跳被拒绝"),
            Cause::BeatsStopped => ("heartbeats stopped", "心跳停止"),
            Cause::BeatsResumed => ("heartbeats resumed", "心跳恢复"),
            Cause::NodeLost => ("a node was lost", "节点失联"),
            Cause::Probe => ("health check", "健康检查"),
            Cause::Mirrored => ("changed at Nacos", "在 Nacos 中发生变更"),
            Cause::BridgeEnded => ("the bridge to Nacos has ended", "与 Nacos 的桥接已结束"),
            Cause::Repair => ("repair between members", "节点间数据修复"),
            Cause::Expired => ("an override ended", "人工干预已到期"),
            Cause::Unknown => ("cause unknown", "原因未知"),
        };
        self.pick(english, chinese)
    }
}
