//! A loaded series goes on as its original does, and damaged bytes never panic.

use seawall_config::Config;
use seawall_data::dump::{self, Begun, Fault, Form, Limits, Reader, TypeLoaders, Writer};
use seawall_data::types::module::{Module, ModuleRef};
use seawall_data::types::{HashKey, Object, ObjectRef, Value};

use super::*;
use crate::aggregate::{Aggregator, Grid};
use crate::store::{LOADER, Rule};

pub fn saved(series: &Series) -> Vec<u8> {
    let (module, mut writer) = (Module::new(series.clone()), Writer::new(Vec::new(), false));
    dump::save(&mut writer, Form::Module, Value::Object(ObjectRef::Module(ModuleRef::Whole(&module))));
    writer.out
}

/// The bytes arrive in parts of this size, after the ten or fewer that name the type.
pub fn loaded(bytes: &[u8], part_bytes: usize) -> Option<Series> {
    let mut types = TypeLoaders::default();
    types.add(&LOADER);
    let (limits, mut head) =
        (Limits::of(&Config::default(), HashKey::new(1, 2)).with_types(types), Reader::new(bytes));
    let Begun::Partly(mut building) = dump::begin(Form::Module, &mut head, &limits)? else { return None };
    let (mut rest, mut arrived) = (head.rest(), 0);
    loop {
        arrived = rest.len().min(arrived + part_bytes);
        let mut reader = Reader::of_part(&rest[..arrived], (rest.len() - arrived) as u64);
        match building.go_on(&mut reader, &limits) {
            Some(Object::Module(module)) => return module.get().cloned(),
            None if matches!(reader.fault(), Fault::Missing(_)) => {}
            _ => return None,
        }
        (rest, arrived) = (&rest[arrived - reader.rest().len()..], reader.rest().len());
    }
}

fn fingerprint(series: &Series) -> u64 {
    ModuleRef::Whole(&Module::new(series.clone())).fingerprint()
}

fn with_all_rules(writes: &[Write], is_compressed: bool) -> Series {
    let rule = |aggregator| Rule::new(b"other", aggregator, Grid { duration_ms: 50, align_ms: 7 });
    let mut series = series(is_compressed);
    series.edit_rules(|rules| rules.extend((1..).map_while(Aggregator::of_number).map(rule)));
    writes.iter().for_each(|write| _ = write.apply(&mut series));
    series
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn a_loaded_series_goes_on_as_its_original(
        early in writes(any_distance(), any_value()), late in writes(any_distance(), any_value()),
        is_compressed: bool, part_bytes in 1..200_usize,
    ) {
        let mut series = with_all_rules(&early, is_compressed);
        let mut copy = loaded(&saved(&series), part_bytes).expect("it loads");
        assert_eq!(fingerprint(&copy), fingerprint(&series));
        for write in late.iter().take(40) {
            assert_eq!(format!("{:?}", write.apply(&mut copy)), format!("{:?}", write.apply(&mut series)));
        }
        assert_eq!(saved(&copy), saved(&series));
    }

    #[test]
    fn a_damaged_series_is_refused_or_works(
        writes in writes(any_distance(), any_value()), is_compressed: bool,
        damages in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 20),
    ) {
        let bytes = saved(&with_all_rules(&writes, is_compressed));
        for (place, byte) in damages {
            let (mut damaged, at) = (bytes.clone(), place.index(bytes.len()));
            assert!(loaded(&bytes[..at], bytes.len()).is_none());
            damaged[at] = byte;
            let Some(mut series) = loaded(&damaged, bytes.len()) else { continue };
            writes.iter().take(5).for_each(|write| _ = write.apply(&mut series));
            assert_eq!(loaded(&saved(&series), 1 << 20).map(|copy| fingerprint(&copy)), Some(fingerprint(&series)));
        }
    }
}
