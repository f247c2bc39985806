//! The roles of a node. Its printed lines begin and end them, and they may expire.

use super::facts::{Action, report};
use super::machine::Process;
use crate::node::logs::lines::{Line, matches};
use interregnum_core::Context;

impl Process {
    /// Returns the changes that a line makes to the roles. They must be reported after the line.
    pub(super) fn follow_roles(&mut self, line: &Line) -> Vec<Action> {
        let mut changes = Vec::new();
        for role in &self.version.program.roles {
            let had_role = self.roles.contains(role.name);
            let begins = matches(&role.begins, line.text());
            let has_role = (had_role || begins) && !role.is_ended_by(line.text());
            if has_role {
                self.roles.insert(role.name);
            } else {
                self.roles.remove(role.name);
                self.role_ends.remove(role.name);
            }
            if has_role
                && begins
                && let Some(time) = role.expires_after
            {
                self.role_ends.insert(role.name, self.kernel.elapsed + time);
            }
            if has_role != had_role {
                changes.push(Action::ChangedRole { name: role.name, has_role });
            }
            // A node may take a new term without a line that ends its old one.
            if has_role && let Some(term) = role.term_in(line.text()) {
                changes.push(Action::TookTerm { role: role.name, term });
            }
        }
        changes
    }

    pub(super) fn end_expired_roles(&mut self, cx: &mut Context<'_, Self>) {
        let now = self.kernel.elapsed;
        for (name, _) in self.role_ends.extract_if(.., |_, end| *end <= now) {
            if self.roles.remove(name) {
                report(Action::Notable(format!("lets its role `{name}` expire")), cx);
                report(Action::ChangedRole { name, has_role: false }, cx);
            }
        }
    }
}
