using System.Text.Json.Nodes;
using HaAgent.HostSetup.Local;
using HaAgent.Platform.Processes;

namespace HaAgent.HostSetup.Servers;

/// <summary><c>haagent.service</c> on this host, and <c>haagentctl</c> with its configuration.</summary>
internal static class AgentService
{
    public const string Unit = "haagent";
    private const string DropInFile = "/etc/systemd/system/haagent.service.d/mounts.conf";

    /// <summary>
    /// Writes and validates the configuration. An existing file is kept, because it may have been edited.
    /// </summary>
    public static async Task ConfigureAsync(HostState host, Func<Task<JsonObject>> compose)
    {
        var postgres = await SystemUser.FindAsync("postgres");
        if (!File.Exists(HostFiles.Configuration))
        {
            var text = AgentFile.Render(await compose());
            HostFiles.Write(
                HostFiles.Configuration,
                text,
                HostFiles.GroupReadable,
                postgres with
                {
                    Id = SystemUser.Root.Id,
                }
            );
        }

        // An unmounted volume must not look like an empty data directory.
        var path = host.DataDirectory.Replace("%", "%%", StringComparison.Ordinal);
        HostFiles.Write(DropInFile, $"[Unit]\nRequiresMountsFor=\"{path}\"\n", HostFiles.Public);
        await HostShell.SystemctlAsync("daemon-reload");
        await SystemUser.AsPostgresAsync(() => HostFiles.CreateDirectory(Path.GetDirectoryName(host.DataDirectory)!));
        var validation = HostShell.AsPostgres(
            "/usr/bin/haagent",
            "--validate-config",
            "--ignore-listen-port",
            HostFiles.Configuration
        );
        if (!await HostShell.IsActiveAsync(Unit) && await HostShell.TryAsync(validation) is { Succeeded: false } result)
        {
            throw new SetupException(
                $"The agent would not start with {HostFiles.Configuration}:\n{(result.Output + result.Error).Trim()}"
            );
        }
    }

    public static Task StartAsync() => HostShell.SystemctlAsync("enable", "--now", "--no-block", Unit);

    /// <summary>Stops the agent, which stops PostgreSQL unless the cluster is paused.</summary>
    public static Task DisableAsync() => HostShell.SystemctlAsync("disable", "--now", Unit);

    /// <summary>Returns whether the agent is stopped, and does not start at boot.</summary>
    /// <exception cref="SetupException">systemd has not responded.</exception>
    public static async Task<bool> IsDisabledAsync() =>
        await HostShell.ReadPropertyAsync(Unit, "UnitFileState") is "disabled" or "masked"
        && !await HostShell.IsActiveAsync(Unit);

    /// <summary>Keeps the configuration as <c>haagent.yml.old</c>, because it may have been edited.</summary>
    public static void Uninstall()
    {
        HostFiles.Delete(DropInFile);
        if (File.Exists(HostFiles.Configuration))
        {
            File.Move(HostFiles.Configuration, $"{HostFiles.Configuration}.old", overwrite: true);
        }
    }

    /// <summary>Runs <c>haagentctl</c>, and returns its output.</summary>
    /// <exception cref="SetupException">The command has failed.</exception>
    public static async Task<string> ControlAsync(params string[] arguments)
    {
        var result = await TryControlAsync(arguments);
        return result.Succeeded
            ? result.Output
            : throw new SetupException(
                $"'haagentctl {string.Join(' ', arguments)}' failed:\n{(result.Output + result.Error).Trim()}"
            );
    }

    public static Task<ProcessResult> TryControlAsync(params string[] arguments) =>
        HostShell.TryAsync(new Command("haagentctl", ["--config-file", HostFiles.Configuration, .. arguments]));

    /// <summary>
    /// Releases the slot of a member that is no longer listed, and lets the agents forget its address.
    /// </summary>
    public static async Task ForgetAsync(string member)
    {
        try
        {
            await ControlAsync("forget", member, "--force");
        }
        catch (SetupException e) when (e.Message.Contains("has already forgotten it", StringComparison.Ordinal))
        {
            // An interrupted command has done this, or the member has never started.
        }
    }

    /// <summary>Makes the agents read etcd's members now. Otherwise they do within half a minute.</summary>
    public static async Task AnnounceEtcdChangeAsync(string cluster)
    {
        if (await TryControlAsync("reload", cluster, "--force") is { Succeeded: false } result)
        {
            Console.WriteLine(
                $"      An agent was not reloaded, and may learn of the change later: {result.ErrorSummary}"
            );
        }
    }
}
