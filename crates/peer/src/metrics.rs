//! Metrics of the connections to other members.

use rollcall_platform::metrics::counters;

counters! {
    /// Counters of the connections to other members.
    pub(crate) struct PeerCounts {
        /// Messages (frames) sent to other members.
        frames_sent = "rollcall_peer_frames_sent",
        /// Bytes of messages (frames) sent to other members.
        frame_bytes_sent = "rollcall_peer_frame_bytes_sent",
        /// Messages (frames) received from other members.
        frames_received = "rollcall_peer_frames_received",
        /// Bytes of messages (frames) received from other members.
        frame_bytes_received = "rollcall_peer_frame_bytes_received",
        /// Replies sent to messages of other members.
        replies_sent = "rollcall_peer_replies_sent",
        /// Bytes of replies sent to messages of other members.
        reply_bytes_sent = "rollcall_peer_reply_bytes_sent",
        /// Replies received from other members.
        replies_received = "rollcall_peer_replies_received",
        /// Bytes of replies received from other members.
        reply_bytes_received = "rollcall_peer_reply_bytes_received",
        /// Links to other members that this node opened.
        links_opened = "rollcall_peer_links_opened",
        /// Links from other members that this node accepted.
        links_accepted = "rollcall_peer_links_accepted",
        /// Handshakes and probes of other nodes that this node refused.
        handshakes_refused = "rollcall_peer_handshakes_refused",
        /// Handshakes and probes refused because the clocks of both nodes differ by more than a minute.
        clocks_refused = "rollcall_peer_clocks_refused",
        /// Handshakes of this node that other nodes refused or could not prove.
        handshakes_failed = "rollcall_peer_handshakes_failed",
        /// Links closed because of a message that this node could not read or apply.
        bad_messages = "rollcall_peer_bad_messages",
        /// Links closed because nothing could be written for too long.
        links_stalled = "rollcall_peer_links_stalled",
        /// Bytes of probes, and of responses to probes, sent to other members.
        probe_bytes_sent = "rollcall_peer_probe_bytes_sent",
        /// Probes answered by other members.
        probes_answered = "rollcall_peer_probes_answered",
        /// Probes that were not answered in time.
        probes_missed = "rollcall_peer_probes_missed",
        /// Probes whose connection was refused.
        probes_refused = "rollcall_peer_probes_refused",
        /// Times a member was reached at the address from which its link came, because its name did not lead to it.
        names_bypassed = "rollcall_peer_names_bypassed",
        /// Times another process that advertises this node's address checked this address.
        namesakes = "rollcall_peer_namesakes",
        /// Writes sent to the owner of their service.
        forwards_sent = "rollcall_peer_forwards_sent",
        /// Requests that carried the writes sent to owners; under load, fewer than the writes.
        forward_requests = "rollcall_peer_forward_requests",
        /// Writes received from other members.
        forwards_received = "rollcall_peer_forwards_received",
        /// Writes sent to the owner of their service without a response.
        forwards_failed = "rollcall_peer_forwards_failed",
        /// Messages of the replicated store received from other members.
        store_messages_received = "rollcall_peer_store_messages_received",
        /// Messages of the replicated store refused because they did not prove the cluster secret.
        store_messages_denied = "rollcall_peer_store_messages_denied",
        /// Forwarded writes refused because they did not prove a session with this process, or were sent before.
        forwards_denied = "rollcall_peer_forwards_denied",
    }
}
