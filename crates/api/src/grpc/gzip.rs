//! Unpacks compressed messages. A few bytes may unpack to megabytes, so the work is done in small steps, and large messages
//! take turns.

use std::io::Write;

use bytes::Bytes;
use flate2::write::MultiGzDecoder;
use rollcall_net::listen::bytes_in_flight::NoRoom;
use tokio::sync::Semaphore;

/// Largest number of compressed bytes in one step. A step yields at most 32 KiB.
const STEP: usize = 4 << 10;
/// Number of steps that need no turn.
const FREE_STEPS: usize = 2;
/// Bytes that a decoder needs, in the measure of a body's bytes.
const DECODER: usize = 32 << 10;
/// Most bytes that are reserved for a large message. Unused ones take no memory, but the copies of a growing buffer do.
const RESERVED: usize = 16 << 20;

/// The turn of a large message. There is one, so that senders of gzip cannot keep more than one thread busy.
static TURN: Semaphore = Semaphore::const_new(1);

/// Why a message cannot be unpacked.
#[derive(Debug, thiserror::Error)]
pub(crate) enum GzipError {
    #[error("the message is too large: unpacked, it has more than the limit of {0} bytes")]
    TooLarge(usize),
    #[error("the message is no valid gzip: {0}")]
    Invalid(#[from] std::io::Error),
    #[error(transparent)]
    NoRoom(#[from] NoRoom),
}

/// Unpacks a message to at most `limit` bytes. `count` adds bytes to the budget of all connections.
pub(crate) async fn unpack(
    mut packed: &[u8],
    limit: usize,
    mut count: impl FnMut(usize) -> Result<(), NoRoom>,
) -> Result<Bytes, GzipError> {
    let mut n_counted = 0;
    let mut check = |n_bytes: usize| match n_bytes > limit {
        true => Err(GzipError::TooLarge(limit)),
        false => Ok(n_bytes - std::mem::replace(&mut n_counted, n_bytes)),
    };
    let (mut decoder, mut turn) = (MultiGzDecoder::new(Vec::new()), None);
    for step in 0..usize::MAX {
        if packed.is_empty() {
            break;
        }
        if step == FREE_STEPS {
            count(DECODER)?;
            turn = TURN.acquire().await.ok();
            decoder.get_mut().reserve_exact(limit.min(RESERVED) + DECODER);
        }
        if turn.is_some() {
            tokio::task::yield_now().await;
        }
        match decoder.write(&packed[..packed.len().min(STEP)])? {
            0 => return Err(GzipError::Invalid(std::io::ErrorKind::InvalidData.into())),
            n_taken => packed = &packed[n_taken..],
        }
        count(check(decoder.get_ref().len())?)?;
    }
    let mut message = decoder.finish()?;
    count(check(message.len())?)?;
    message.shrink_to_fit();
    Ok(message.into())
}

#[cfg(test)]
pub(super) mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    pub(in crate::grpc) fn packed(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    #[tokio::test]
    async fn a_message_of_several_members_may_fill_the_limit_and_counts_in_the_budget() {
        let half: Vec<u8> = (0..100_000_u32).flat_map(|n| (n / 3).to_le_bytes()).collect();
        let (both, limit, mut n_counted) = (packed(&half).repeat(2), 2 * half.len(), 0);
        let count = |n_bytes| {
            n_counted += n_bytes;
            Ok(())
        };
        assert!(unpack(&both, limit, count).await.unwrap() == half.repeat(2));
        assert_eq!(n_counted, limit + DECODER);
        let above = unpack(&both, limit - 1, |_| Ok(())).await;
        std::assert_matches!(above, Err(GzipError::TooLarge(_)));
        let refused = unpack(&both, limit, |_| Err(NoRoom::Busy)).await;
        std::assert_matches!(refused, Err(GzipError::NoRoom(_)));
    }

    #[tokio::test]
    async fn a_cut_or_changed_message_is_refused() {
        let whole = packed(b"a message");
        let mut broken: Vec<_> = (0..whole.len()).map(|n| whole[..n].to_vec()).collect();
        broken.push([&whole[..], b"more than the head of a member"].concat());
        broken.push([&whole[..whole.len() - 8], &[0; 8]].concat());
        for bytes in broken {
            let unpacked = unpack(&bytes, 100, |_| Ok(())).await;
            std::assert_matches!(unpacked, Err(GzipError::Invalid(_)), "{bytes:?}");
        }
    }
}
