//! The sockets of [`PriorityTasks`].
//!
//! A busy runtime looks at its sockets only between dozens of tasks. So these register with the runtime that polls them.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Handle, Id};
use tokio::sync::futures::OwnedNotified;

use crate::priority::PriorityTasks;
use crate::sockets::{Accepted, Dialed, Dialer, Dialing, Listener, Tcp, connect_to_member};

/// A port whose connections are served with priority.
pub struct PriorityListener {
    listener: TcpListener,
    tasks: PriorityTasks,
}

impl PriorityListener {
    /// Starts a reserve runtime, which watches `listener` from now on.
    ///
    /// # Errors
    /// The system has no resources for a runtime.
    pub fn new(listener: TcpListener) -> io::Result<Self> {
        let tasks = PriorityTasks::with_reserve()?;
        let listener = {
            let _reserve = tasks.enter_reserve();
            TcpListener::from_std(listener.into_std()?)?
        };
        Ok(PriorityListener { listener, tasks })
    }

    /// The network of this machine, for the same tasks.
    pub fn dialer(&self) -> PriorityDialer {
        PriorityDialer(self.tasks.clone())
    }
}

impl Listener for PriorityListener {
    type Stream = Dialed;

    async fn accept(&self) -> io::Result<Accepted<Dialed>> {
        let accepted = Listener::accept(&self.listener).await?;
        Ok(Accepted {
            stream: MovableStream::boxed(accepted.stream, &self.tasks),
            remote: accepted.remote,
            local: accepted.local,
        })
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    fn priority_tasks(&self) -> PriorityTasks {
        self.tasks.clone()
    }
}

/// Opens connections that move with their tasks.
pub struct PriorityDialer(PriorityTasks);

impl Dialer for PriorityDialer {
    fn look_up<'a>(&'a self, target: &'a str) -> Dialing<'a, Vec<SocketAddr>> {
        Box::pin(async move { Tcp.look_up(target).await })
    }

    fn connect(&self, address: SocketAddr) -> Dialing<'_, Dialed> {
        Box::pin(async move { Ok(MovableStream::boxed(connect_to_member(address).await?, &self.0)) })
    }
}

/// A connection that one task reads and writes.
struct MovableStream {
    /// `None` after a failed registration.
    stream: Option<TcpStream>,
    /// The runtime with which it is registered. Unknown at first, as its task may have moved while it connected.
    runtime: Option<Id>,
    next_move: Pin<Box<OwnedNotified>>,
    tasks: PriorityTasks,
}

impl MovableStream {
    fn boxed(stream: TcpStream, tasks: &PriorityTasks) -> Dialed {
        Box::new(MovableStream {
            stream: Some(stream),
            runtime: None,
            next_move: Box::pin(tasks.next_move()),
            tasks: tasks.clone(),
        })
    }

    /// The socket, registered with the current runtime.
    fn registered(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        let current = Handle::current().id();
        if self.runtime.replace(current) != Some(current)
            && let Some(stream) = self.stream.take()
        {
            self.stream = Some(TcpStream::from_std(stream.into_std()?)?);
        }
        let stream = self.stream.as_mut().ok_or(io::ErrorKind::NotConnected)?;
        Ok(Pin::new(stream))
    }
}

impl AsyncRead for MovableStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let read = this.registered()?.poll_read(context, buffer);
        // A connection polls its socket only when that wakes it.
        if read.is_pending() && this.next_move.as_mut().poll(context).is_ready() {
            this.next_move.set(this.tasks.next_move());
            context.waker().wake_by_ref();
        }
        read
    }
}

impl AsyncWrite for MovableStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.get_mut().registered()?.poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().registered()?.poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(())) // TCP has nothing to flush.
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().registered()?.poll_shutdown(context)
    }
}
