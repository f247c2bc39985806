//! Compares the committed JSON schemas with those of the code. Whether documents follow them is tested by
//! `tests/foreign/schemas`.

use interregnum_sim::registry::scenario_schema;

/// To update the file, run `SNAPSHOTS=overwrite cargo test --workspace --test command schema`.
#[test]
fn the_committed_schema_is_current() {
    // The file leaves out the system of the optional feature `wasi`, which `interregnum::builtin` may contain.
    let printed = format!("{:#}\n", scenario_schema(&interregnum_systems::registry()));
    snapbox::assert_data_eq!(printed, snapbox::file!["../scenarios/scenario.schema.json"].raw());
}

/// To update the files, run `SNAPSHOTS=overwrite cargo test --workspace --test command schema`.
#[test]
fn the_committed_schemas_of_results_are_current() {
    let printed = |schema: schemars::Schema| format!("{:#}\n", schema.as_value());
    let results = printed(interregnum_reports::schema::results());
    snapbox::assert_data_eq!(results, snapbox::file!["../reports/results.schema.json"].raw());
    let audit = printed(interregnum_reports::schema::audit());
    snapbox::assert_data_eq!(audit, snapbox::file!["../reports/audit.schema.json"].raw());
    let fuzz = printed(interregnum_reports::schema::fuzz());
    snapbox::assert_data_eq!(fuzz, snapbox::file!["../reports/fuzz.schema.json"].raw());
}
