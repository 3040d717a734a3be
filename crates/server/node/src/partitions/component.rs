//! [`Component`]: a part of [`HostedPartitions`] with its own state and methods.

use super::HostedPartitions;

/// The state of one component, together with the replicas on which it works. Its methods are in the module of `T`.
pub(crate) struct Component<'a, T> {
    pub(super) own: &'a T,
    pub(super) hosted: &'a HostedPartitions,
}

/// Defines a method that returns the component for each field.
macro_rules! components {
    ($($field:ident: $module:ident::$state:ident,)*) => {
        impl HostedPartitions {$(
            pub(crate) const fn $field(&self) -> Component<'_, super::$module::$state> {
                Component { own: &self.$field, hosted: self }
            }
        )*}
    };
}

components! {
    assignments: assignments::DirectoryAssignments,
    changed_logs: changed_files::ChangedLogs,
    cleaning: cleaning::Cleaning,
    fetcher_routes: fetcher_routes::FetcherRoutes,
    isr_proposals: isr_proposals::IsrProposals,
    log_reports: log_reports::LogReports,
    losses: losses::Losses,
    moves: moves::Moves,
    pauses: pauses::Pauses,
    pending_creations: log_creation::PendingCreations,
    rollbacks: rollback::Rollbacks,
    scrubber: scrub::Scrubber,
    uses: topic_use::TopicUses,
    watch: watch::Watch,
}
