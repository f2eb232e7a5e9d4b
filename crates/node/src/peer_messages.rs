//! Messages between this node and other members: links, frames, probes and the member list.

use std::sync::Arc;

use rollcall_core::{MemberId, Now};
use rollcall_distro::message::{Frame, LinkHello, LinkRefusal, Probe, Reply, Welcome};
use rollcall_distro::{LacksSelf, LinkError, LinkId, Member, ProbeResult};
use smol_str::SmolStr;

use crate::clients::departures::Departures;
use crate::context::NodeContext;
use crate::turn::Turn;

/// Takes messages from other members, and returns those for them.
pub struct PeerMessages {
    context: Arc<NodeContext>,
    departures: Arc<Departures>,
}

impl PeerMessages {
    pub(crate) fn new(context: &Arc<NodeContext>, departures: &Arc<Departures>) -> Self {
        PeerMessages {
            context: context.clone(),
            departures: departures.clone(),
        }
    }

    /// Replaces the member list, which contains the address of this node. Links, owners and the copies of rows change
    /// accordingly.
    ///
    /// # Errors
    /// [`LacksSelf`] when the list lacks this node. Then nothing has changed.
    pub fn set_members(&self, list: &[SmolStr], turn: &mut Turn<'_>) -> Result<(), LacksSelf> {
        let taken = self.context.engine.set_members(list, turn);
        turn.wake();
        taken
    }

    /// Notes that the source of the member list has lacked this node, and names it again.
    pub fn note_listed_anew(&self, turn: &mut Turn<'_>) {
        self.context.engine.note_listed_anew(turn);
        turn.wake();
    }

    /// The member list, sorted, this node included.
    pub fn list(&self) -> Vec<SmolStr> {
        self.context.engine.list()
    }

    /// The other members to connect to, including those that only other members list.
    pub fn all(&self) -> Vec<(MemberId, SmolStr)> {
        self.context
            .engine
            .members()
            .iter()
            .map(|m| (m.id, m.address.clone()))
            .collect()
    }

    /// The other members that serve, and whose digests have lately agreed with what this node holds.
    pub fn in_sync(&self, now: Now) -> Vec<SmolStr> {
        self.context.engine.members_in_sync(now)
    }

    /// Keeps a starting node from serving, or lets it go on. It loads the data of the others meanwhile.
    pub fn hold_start(&self, is_held: bool, turn: &mut Turn<'_>) {
        self.context.engine.hold_start(is_held, turn);
    }

    /// True once this node would have begun to serve without [`PeerMessages::hold_start`].
    pub fn has_reached_hold(&self) -> bool {
        self.context.engine.has_reached_hold()
    }

    /// The first message of this node on a new link to another member.
    pub fn hello(&self) -> LinkHello {
        self.context.engine.hello()
    }

    /// Accepts a link from another member.
    ///
    /// # Errors
    /// [`LinkRefusal`]. Then nothing has changed.
    pub fn accept_link(
        &self,
        hello: &LinkHello,
        turn: &mut Turn<'_>,
    ) -> Result<(LinkId, MemberId, Welcome), LinkRefusal> {
        self.context.engine.accept_link(hello, turn)
    }

    /// Notes that an inbound link broke.
    pub fn inbound_down(&self, link: LinkId, turn: &mut Turn<'_>) {
        self.context.engine.inbound_down(link, turn);
    }

    /// Takes a frame on an inbound link.
    ///
    /// # Errors
    /// [`LinkError`]. Then close the link.
    pub fn on_frame(&self, link: LinkId, frame: Frame, turn: &mut Turn<'_>) -> Result<(), LinkError> {
        self.context.engine.on_frame(link, frame, turn)
    }

    /// The next reply for an inbound link.
    pub fn poll_reply(&self, link: LinkId) -> Option<Reply> {
        self.context.engine.poll_reply(link)
    }

    /// Notes that an outbound link is open. The member reads messages of format version `format`.
    pub fn link_up(&self, to: MemberId, format: u8, welcome: Welcome, turn: &mut Turn<'_>) -> LinkId {
        if self.context.engine.is_unlisted() {
            // This member is the first that lists this node again. It must not get rows that have ended meanwhile.
            self.departures.let_moved_go(turn);
        }
        self.context.engine.link_up(to, format, &welcome, turn)
    }

    /// Notes that a member refused this node's hello.
    pub fn link_refused(&self, by: MemberId, refusal: &LinkRefusal, turn: &mut Turn<'_>) {
        self.context.engine.link_refused(by, refusal, turn);
    }

    /// Notes that an outbound link broke.
    pub fn link_down(&self, link: LinkId, now: Now) {
        self.context.engine.link_down(link, now);
    }

    /// The next frame for an outbound link. After `None`, wait for `Effect::LinkReady`.
    pub fn poll_link(&self, link: LinkId, now: Now) -> Option<Frame> {
        self.context.engine.poll_link(link, now)
    }

    /// Takes a reply on an outbound link.
    ///
    /// # Errors
    /// [`LinkError`]. Then close the link.
    pub fn on_reply(&self, link: LinkId, reply: Reply, turn: &mut Turn<'_>) -> Result<(), LinkError> {
        self.context.engine.on_reply(link, reply, turn)
    }

    /// A probe for the own advertised address, to check that this process answers there.
    pub fn own_probe(&self, now: Now) -> Probe {
        self.context.engine.own_probe(now)
    }

    /// Answers a probe of another member, or of a process that uses this node's address.
    ///
    /// # Errors
    /// [`LinkRefusal`] when the sender is not a member of this cluster.
    pub fn on_probe(&self, probe: &Probe, turn: &mut Turn<'_>) -> Result<Probe, LinkRefusal> {
        self.context.engine.on_probe(probe, turn)
    }

    /// Notes whether writes to the disk are far too slow. While they are, other members own the services of this node.
    /// Reads and connections go on.
    pub fn note_disk(&self, is_slow: bool, turn: &mut Turn<'_>) {
        self.context.engine.set_impaired(is_slow, turn);
    }

    /// The position of the last write of this member.
    pub fn log_position(&self) -> u64 {
        self.context.engine.log().head()
    }

    /// True when this node has applied the writes of the member at an address, up to a position.
    pub fn has_applied(&self, address: &str, position: u64) -> bool {
        let engine = &self.context.engine;
        let has = |member: &Member| member.address == address && engine.applied(member.id) >= position;
        engine.members().iter().any(has)
    }

    /// The members that have not confirmed the writes of this member up to a position.
    pub fn behind(&self, position: u64) -> Vec<Member> {
        let engine = &self.context.engine;
        let mut members = engine.members();
        members.retain(|member| member.is_listed && engine.acknowledged(member.id) < position);
        members
    }

    /// True when another member serves, and so gets what is written here.
    pub fn has_serving_member(&self) -> bool {
        self.context
            .engine
            .members()
            .iter()
            .any(|member| member.is_serving())
    }

    /// Takes the result of a probe that this node asked for.
    pub fn probe_done(&self, to: MemberId, result: ProbeResult, turn: &mut Turn<'_>) {
        self.context.engine.probe_done(to, result, turn);
    }
}
