//! `mainstay discover --services` and `--patches`: print each Service only when the change would take no working pod out of it.

use std::{process::ExitCode, time::Duration};

use mainstay_discovery::{ServiceChanges, examine_without_ports};

use super::{Args, CliError, Progress, api_server, objects, print, reading, select, to_list, warn};

/// Mainstay labels pods within seconds of a change of the mode, or of its start.
const LOOKS: u32 = 20;
const PAUSE: Duration = Duration::from_secs(3);

pub(super) async fn print_services(args: &Args) -> Result<ExitCode, CliError> {
    let progress = Progress::show("reading the Services".into());
    let failed = &reading("the cluster");
    let cluster = api_server::connect(None).await.map_err(failed)?;
    let mut changes = ServiceChanges::default();
    for _ in 0..LOOKS {
        let inventory =
            objects::read_inventory(&cluster, &args.namespace, args.all_namespaces, &[]).await.map_err(failed)?;
        changes = ServiceChanges::find(
            &inventory,
            select(&inventory, args).into_iter().map(examine_without_ports).collect(),
            args.patches,
        );
        if !changes.awaits_labels {
            break;
        }
        progress.update("waiting until Mainstay has labelled the pods".into());
        tokio::time::sleep(PAUSE).await;
    }
    drop(progress);
    for note in &changes.notes {
        warn(&mainstay_core::signal::text::line(note));
    }
    if changes.services.is_empty() && changes.patches.is_empty() {
        warn("no Service is to be changed");
    } else if !args.patches {
        warn("an upgrade or a forced apply may undo this: commit what `mainstay discover --patches` prints");
    }
    if args.patches {
        args.output.print_manifests(&changes.to_component(), || changes.format_component())?;
    } else {
        print(&args.output.format(&to_list(&changes.services))?)?;
    }
    Ok(ExitCode::SUCCESS)
}
