//! A child process that does not outlive its test.

use std::{
    ops::{Deref, DerefMut},
    process::{Child, Command},
};

use ottla_test_wait as wait;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};

/// A process that is killed when this is dropped.
pub(crate) struct Process(Child);

impl Process {
    pub(crate) fn spawn(command: &mut Command) -> Self {
        Self(command.spawn().unwrap())
    }

    pub(crate) fn signal(&self, signal: Signal) {
        let pid = Pid::from_child(self);
        kill_process(pid, signal).unwrap();
        if signal == Signal::STOP {
            // Threads keep running until one of them has been scheduled to handle the signal.
            waitpid(Some(pid), WaitOptions::UNTRACED).unwrap();
        }
    }

    /// Sends SIGTERM, and checks that the process exits with code 0.
    #[track_caller]
    pub(crate) fn stop(&mut self) {
        self.signal(Signal::TERM);
        assert_eq!(wait::for_exit(self).code(), Some(0));
    }
}

impl Deref for Process {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.0
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ended_already = self.0.kill();
        let _ended_already = self.0.wait();
    }
}
