//! The properties of a program that need only its printed lines.

use super::program::{Program, Role, compile};
use interregnum_core::Span;

/// # Checks of lines
impl Program {
    /// Fails a run if this regular expression is found in a line of the program.
    #[track_caller]
    pub fn never_prints(mut self, pattern: &str) -> Self {
        self.forbidden_lines.push(compile(pattern));
        self
    }

    /// Lets the story of a run tell the lines in which this regular expression is found.
    #[track_caller]
    pub fn story_lines(mut self, pattern: &str) -> Self {
        self.story_lines.push(compile(pattern));
        self
    }

    /// Requires that no two nodes ever take a [role](Self::role) with the same text in the first group of `begins`, such as
    /// a term. Without a group, requires that no two nodes have the role at once. A node that a pause or a rest has held up
    /// does not count until it has run for as long again, because it cannot print earlier. A line of `begins` that comes more
    /// than a second after the pause or the rest ends that excuse.
    ///
    /// # Panics
    /// If the program has no such role yet.
    #[track_caller]
    pub fn unique_role(mut self, name: &str) -> Self {
        self.role_mut(name).is_unique = true;
        self
    }

    /// Lets two nodes have a [unique role](Self::unique_role) at once for this time. In an election without terms, a leader
    /// needs some time to notice that it has lost its lock.
    ///
    /// # Panics
    /// If the program has no such role yet.
    #[track_caller]
    pub fn role_overlap(mut self, name: &str, time: Span) -> Self {
        self.role_mut(name).overlap = time;
        self
    }

    /// Ends a [role](Self::role) this long after the last line of its node that matches `begins`.
    ///
    /// # Panics
    /// If the program has no such role yet.
    #[track_caller]
    pub fn role_expires_after(mut self, name: &str, time: Span) -> Self {
        self.role_mut(name).expires_after = Some(time);
        self
    }

    /// Requires that a node has a [role](Self::role) within this time after the faults. If the test calls `recovers_fully`,
    /// the same holds while the faults do not change and enough nodes run.
    ///
    /// # Panics
    /// If the program has no such role yet.
    #[track_caller]
    pub fn required_role(mut self, name: &str, within: Span) -> Self {
        self.role_mut(name).required_within = Some(within);
        self
    }

    #[track_caller]
    fn role_mut(&mut self, name: &str) -> &mut Role {
        match self.roles.iter_mut().find(|role| role.name == name) {
            Some(role) => role,
            None => panic!("the program has no role `{name}`; call `role` first"),
        }
    }
}
