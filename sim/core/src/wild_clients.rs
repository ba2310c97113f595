//! Adds the wild client, and the clients that go with it, to a run.

use std::rc::Rc;
use std::time::Duration;

use crate::run::Run;
use crate::session::Way;
use crate::topology::Topology;
use crate::workload::bulk::BulkClient;
use crate::workload::listener::Listener;
use crate::workload::wild::{Control, Options, WildClient};

impl<T: Topology + ?Sized + 'static> Run<T> {
    /// Starts a wild client on a machine of its own.
    pub fn add_wild_client(&self, options: Options) -> Rc<Control> {
        let (run, control) = (self.clone(), Rc::<Control>::default());
        let theirs = control.clone();
        if options.stays_with.is_none() {
            self.add_general_clients(&options);
            let control = control.clone();
            self.add_feature_clients(options.tags, move || !control.is_held.get());
        }
        let name = options.stays_with.map_or("wild".into(), |node| format!("wild {node}"));
        self.add_client(&name, options.stays_with, move || {
            WildClient::new(
                &run.sim,
                &options.stays_with.map_or_else(|| run.topology.way(0), Way::Fixed),
                options.clone(),
            )
            .work(run.shared.clone(), theirs.clone())
        });
        control
    }

    /// Each deployment with a wild client also has a listener, and in a tight run a client with many values.
    fn add_general_clients(&self, &Options { is_alone, tags, .. }: &Options) {
        let (shared, way) = (self.shared.clone(), (!is_alone).then(|| self.topology.way(0)));
        self.add_client("listener", None, move || Listener::new(&shared, way.clone(), tags).work());
        if crate::resources::is_tight() {
            let (shared, way) = (self.shared.clone(), self.topology.way(0));
            self.add_client("bulk", None, move || BulkClient::new(&shared, way.clone(), tags).work());
        }
    }

    /// Starts a wild client that stays with one server. The seed gives it its habits.
    pub fn add_resident_client(&self) {
        let pausing = Options::pausing(Duration::from_millis(self.pick(&[150, 400, 1000])));
        self.add_wild_client(Options {
            read_percent: self.pick(&[0, 50, 100, 100]),
            stays_with: Some(self.any_node()),
            ..pausing
        });
    }
}
