//! `sendfile`, `MSG_MORE`, `timerfd`, and thread states from `/proc`.

use std::{
    fs,
    io::{self, IoSlice},
    os::fd::OwnedFd,
    task::{Context, Poll, ready},
    thread,
    time::Duration,
};

use ottla_wire::FileRange;
use rustix::{
    fs::sendfile,
    io::Errno,
    net::{SendAncillaryBuffer, SendFlags, sendmsg},
    time::{
        Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
        timerfd_settime,
    },
};
use tokio::{io::Interest, net::TcpStream};

/// Whether `bind` succeeds although another socket listens on an overlapping address.
pub(crate) const BIND_OVERLOOKS_LISTENERS: bool = false;

/// Writes the parts in one call, and tells the system that more bytes follow at once.
pub(crate) fn poll_write_more(
    stream: &mut TcpStream,
    cx: &mut Context<'_>,
    parts: &[IoSlice<'_>],
) -> Poll<io::Result<usize>> {
    when_writable(stream, cx, |socket| {
        let flags = SendFlags::MORE | SendFlags::NOSIGNAL;
        sendmsg(socket, parts, &mut SendAncillaryBuffer::default(), flags)
    })
}

/// Sends the beginning of a range without copying it. Returns `None` if the caller has to copy it.
pub(crate) fn poll_send_file(
    stream: &TcpStream,
    cx: &mut Context<'_>,
    range: &FileRange,
) -> Poll<io::Result<Option<usize>>> {
    let Some(file) = range.descriptor()? else {
        return Poll::Ready(Ok(None));
    };
    let length = range.len().min(SEND);
    when_writable(stream, cx, |socket| {
        let mut position = range.position();
        match sendfile(socket, file, Some(&mut position), length) {
            // The file system does not support it.
            Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => Ok(None),
            // The copy that follows meets the error too, and tells the log.
            Err(Errno::IO | Errno::BADMSG) | Ok(0) => Ok(None),
            sent => sent.map(Some),
        }
    })
}

/// Makes a system call that writes to the socket, as soon as the socket accepts bytes.
fn when_writable<T>(
    stream: &TcpStream,
    cx: &mut Context<'_>,
    call: impl Fn(&TcpStream) -> rustix::io::Result<T>,
) -> Poll<io::Result<T>> {
    loop {
        ready!(stream.poll_write_ready(cx))?;
        let result = stream.try_io(Interest::WRITABLE, || {
            loop {
                match call(stream) {
                    Err(Errno::INTR) => {}
                    result => return Ok(result?),
                }
            }
        });
        match result {
            // The socket's buffer is full: `try_io` has cleared its readiness, so that the next round waits.
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            result => return Poll::Ready(result),
        }
    }
}

/// Most bytes per call, since a call waits for the disk if the bytes are not in the page cache.
const SEND: usize = 1024 * 1024;

/// The id of the calling thread, for [`thread_state`].
pub(crate) fn own_thread() -> String {
    let link = fs::read_link("/proc/thread-self").unwrap_or_default();
    let name = link.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

/// The state of a thread: R runs or wants a processor, S sleeps until another thread wakes it, D waits for a disk.
pub(crate) fn thread_state(thread: &str) -> Option<char> {
    let stat = fs::read_to_string(format!("/proc/self/task/{thread}/stat")).ok()?;
    // The state is after the thread's name in parentheses, which may contain any character.
    let (_, fields) = stat.rsplit_once(") ")?;
    fields.chars().next()
}

/// The processor time of a thread, in ticks of 10 ms.
pub(crate) fn thread_ticks(thread: &str) -> Option<u64> {
    let stat = fs::read_to_string(format!("/proc/self/task/{thread}/stat")).ok()?;
    // The times in user and in kernel mode are the 12th and 13th field after the name.
    let times = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(2);
    times.map(|ticks| ticks.parse::<u64>().ok()).sum()
}

/// Whether every thread that wants a processor has one.
pub(crate) fn has_free_processor() -> bool {
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    // Such as "0.20 0.18 0.12 3/480 11206": of 480 threads, 3 run or want to, this one included.
    let running = load
        .split([' ', '/'])
        .nth(3)
        .and_then(|count| count.parse().ok());
    running.is_none_or(|running: usize| running <= processors)
}

/// A timer that can be set without waking the thread that waits for it. A read blocks until it expires.
pub(crate) fn new_timer() -> io::Result<OwnedFd> {
    let timer = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC)?;
    // A sandbox may forbid this call alone.
    set_timer(&timer, Duration::ZERO)?;
    Ok(timer)
}

/// Lets the timer expire after `delay`. Zero cancels it.
pub(crate) fn set_timer(timer: &OwnedFd, delay: Duration) -> io::Result<()> {
    let times = Itimerspec {
        it_interval: Timespec::default(),
        it_value: Timespec::try_from(delay).map_err(io::Error::other)?,
    };
    timerfd_settime(timer, TimerfdTimerFlags::empty(), &times)?;
    Ok(())
}
