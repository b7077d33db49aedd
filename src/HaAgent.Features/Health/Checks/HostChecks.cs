using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Hosting.Guarding;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Network;

namespace HaAgent.Features.Health.Checks;

/// <summary>The checks of a member's settings and of the agent's own state. None of them uses the network.</summary>
internal static class HostChecks
{
    public static IEnumerable<Finding> CheckApi(RestApiOptions api)
    {
        if (LoopbackHost.Matches(api.ListenHost))
        {
            yield break;
        }

        if (!api.IsProtected)
        {
            yield return FindingCatalog.ApiOpen.Warning(
                api.AdmitsOnlyMembers
                    ? "any user on the hosts of the members can switch over, restart or reconfigure the cluster"
                    : "any client of the REST API can switch over, restart or reconfigure the cluster",
                "Set restapi.authentication, restapi.verify_client or restapi.allowlist, and reload the member.",
                command: null
            );
        }

        if (api.Tls is null)
        {
            yield return FindingCatalog.TlsOff.Warning(
                "the REST API does not use TLS",
                "Set restapi.certfile and restapi.keyfile, and reload the member.",
                command: null
            );
        }
    }

    public static IEnumerable<Finding> CheckPasswords(JsonObject root)
    {
        if (ExamplePasswords.FindPaths(root) is [_, ..] paths)
        {
            yield return FindingCatalog.ExamplePassword.Warning(
                $"a public password from the examples is in use: {string.Join(", ", paths)}",
                "Replace it on all members. For a database user, also run ALTER ROLE.",
                command: null
            );
        }
    }

    /// <remarks>The HA loop reports a missing guard and a required watchdog, because they prevent leading.</remarks>
    public static IEnumerable<Finding> CheckFencing(JsonObject root, bool isGuardOff, string? deviceError)
    {
        var watchdog = WatchdogOptions.Read(root);
        if (isGuardOff && (watchdog.Mode == WatchdogMode.Off || deviceError is not null))
        {
            yield return FindingCatalog.FencingOff.Warning(
                "haagent.guard is off and no watchdog is in use, so a primary stays writable if its agent hangs",
                "Remove haagent.guard from the configuration, and restart the agent.",
                command: null
            );
        }

        // The default mode is automatic, so a missing device is reported only if the operator has configured a
        // watchdog.
        if (root["watchdog"] is not null && watchdog.Mode == WatchdogMode.Automatic && deviceError is not null)
        {
            yield return FindingCatalog.FencingOff.Warning(
                "watchdog.mode is automatic, but the device is unusable",
                deviceError,
                "Load a watchdog driver and let the agent's user write to the device, or set watchdog.mode to off.",
                command: null
            );
        }
    }

    public static IEnumerable<Finding> CheckRewind(CheckContext context)
    {
        if (context.Status.Settings is { UsePgRewind: false, RemoveDataDirectoryOnDivergedTimelines: false })
        {
            yield return FindingCatalog.RewindUnusable.Warning(
                "use_pg_rewind is off, so a former primary that has diverged does not rejoin by itself",
                "Turn it on.",
                context.Commands.SetSetting("postgresql.use_pg_rewind", "true")
            );
        }
    }

    /// <remarks>The script runs only in a failover, so nothing else would show the fault in time.</remarks>
    public static IEnumerable<Finding> CheckPrePromote(HaSettings settings)
    {
        if (settings.Tags.NoFailover || settings.Commands.PrePromote is not [var program, ..])
        {
            yield break;
        }

        if (ExecutableLocator.Find(program, Environment.GetEnvironmentVariable("PATH")) is null)
        {
            yield return FindingCatalog.PrePromoteUnusable.Warning(
                "the member cannot be promoted, because its pre_promote script is missing or not executable",
                "Install the script that postgresql.pre_promote names, and let the agent's user execute it.",
                command: null
            );
        }
    }

    public static IEnumerable<Finding> CheckReload(string? error)
    {
        if (error is not null)
        {
            yield return FindingCatalog
                .ReloadRejected.Warning(
                    "the agent has rejected its changed configuration file",
                    "the previous settings stay in force",
                    "Correct the file before the agent's next start, and reload the member.",
                    command: null
                )
                .WithDetail(error);
        }
    }

    public static IEnumerable<Finding> CheckMistakes(IReadOnlyList<string> mistakes)
    {
        if (mistakes.Count > 0)
        {
            yield return FindingCatalog
                .AgentFileMistake.Critical(
                    "a setting in the agent's configuration file does not apply as it is written",
                    "Correct the lines that haagent --validate-config names, and reload the member.",
                    command: null
                )
                .WithDetail(string.Join(' ', mistakes));
        }
    }

    public static IEnumerable<Finding> CheckJournal(string? fault)
    {
        if (fault is not null)
        {
            yield return FindingCatalog
                .EventJournal.Warning(
                    "the file of the event journal has a fault",
                    "Check the file's disk and permissions. After a corruption, restart the agent to clear this warning.",
                    command: null
                )
                .WithDetail(fault);
        }
    }

    public static IEnumerable<Finding> CheckDns() =>
        HostResolver.Shared.Problems.Select(problem =>
            FindingCatalog.DnsLookup.Warning(problem, "Check the host name and the name servers.", command: null)
        );
}
