using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Rules;

/// <summary>
/// The part of <c>--validate-config</c> that checks the <c>postgresql</c> section: addresses, executables, commands and
/// the data directory.
/// </summary>
internal static class PostgresqlValidator
{
    private const string NotExecutableMessage = "does not exist or is not executable.";

    private static readonly string[] Tools =
    [
        "pg_ctl",
        "initdb",
        "pg_controldata",
        "pg_basebackup",
        "postgres",
        "pg_isready",
    ];

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public static async Task ValidateAsync(Validation v, string searchPath)
    {
        if (v.Map("postgresql", required: true) is not { } section)
        {
            return;
        }

        await v.ListenAsync("postgresql.listen", defaultPort: 5432);
        await v.ConnectAddressAsync("postgresql.connect_address", defaultPort: 5432, required: true);
        await v.ConnectAddressAsync("postgresql.proxy_address", defaultPort: 5432);
        Authentication(v);
        var postgres = Binaries(v, section, searchPath);
        await DataDirectoryAsync(v, postgres);
        v.Texts("postgresql.", "config_dir", "pgpass", "database", "krbsrvname", "custom_conf");
        _ = v.Map("postgresql.parameters");
        foreach (var lines in new[] { "postgresql.pg_hba", "postgresql.pg_ident", "bootstrap.pg_hba" })
        {
            Lines(v, lines);
        }

        v.Integer("postgresql.pg_ctl_timeout", smallest: 0);
        v.Bools(
            "postgresql.",
            "use_unix_socket",
            "use_unix_socket_repl",
            "use_pg_rewind",
            "remove_data_directory_on_rewind_failure",
            "remove_data_directory_on_diverged_timelines"
        );
        _ = v.Map("postgresql.callbacks");
        Commands(v, "postgresql", searchPath);
        Commands(v, "bootstrap.dcs.postgresql", searchPath);
        ReplicaMethods(v, section, searchPath);
        BootstrapMethodOf(v, searchPath);
        BootstrapScript(v, searchPath);
    }

    /// <summary>
    /// Checks that the executables of the replica creation methods exist. A missing one would otherwise go unnoticed
    /// until a replica is needed. Malformed commands are reported by the startup checks.
    /// </summary>
    private static void ReplicaMethods(Validation v, JsonObject section, string searchPath)
    {
        foreach (var method in ReplicaMethod.Read(section, refuse: _ => { }))
        {
            Program(v, $"postgresql.{method.Name}.command", method.Program, searchPath);
        }
    }

    private static void BootstrapMethodOf(Validation v, string searchPath)
    {
        try
        {
            var method = BootstrapMethod.Read(v.At("bootstrap") as JsonObject);
            Program(v, $"bootstrap.{method?.Name}.command", method?.Program, searchPath);
        }
        catch (ConfigurationException)
        {
            // The startup checks report a malformed method.
        }
    }

    private static void Program(Validation v, string path, OperatorsProgram? program, string searchPath)
    {
        if (program is { Command: [var name, ..] } && !IsProgram(name, searchPath))
        {
            v.Add(new ConfigurationException(path, name, NotExecutableMessage).Message);
        }
    }

    /// <summary>Checks a setting that is either a list of lines or one multi-line string.</summary>
    private static void Lines(Validation v, string path)
    {
        if (v.At(path)?.GetValueKind() != JsonValueKind.String)
        {
            _ = v.List(path);
        }
        else if (string.IsNullOrWhiteSpace(v.Text(path)))
        {
            v.Add(path, v.At(path), "is an empty list");
        }
    }

    /// <summary>
    /// Checks the callbacks and scripts. For example, a <c>pre_promote</c> script that cannot run would prevent every
    /// promotion of this node.
    /// </summary>
    private static void Commands(Validation v, string section, string searchPath)
    {
        if (v.At(section) is not JsonObject commands)
        {
            return;
        }

        foreach (
            var mistake in OperatorCommands.Mistakes(commands, section + ".", program => IsProgram(program, searchPath))
        )
        {
            v.Add(mistake);
        }
    }

    /// <summary>
    /// Checks the post-bootstrap script. If it is missing, the bootstrap fails after the cluster has been partly
    /// created.
    /// </summary>
    private static void BootstrapScript(Validation v, string searchPath)
    {
        var path = Truthy.Is(v.At("bootstrap.post_bootstrap")) ? "bootstrap.post_bootstrap" : "bootstrap.post_init";
        if (!Truthy.Is(v.At(path)) || v.Text(path) is not { } command)
        {
            return;
        }

        try
        {
            if (ShellWords.Split(command) is [var program, ..] && !IsProgram(program, searchPath))
            {
                v.Add(new ConfigurationException(path, program, NotExecutableMessage).Message);
            }
        }
        catch (FormatException e)
        {
            // The command is not printed, because it may contain a secret.
            v.Add($"{path}: cannot be split into arguments: {e.Message}.");
        }
    }

    private static bool IsProgram(string name, string searchPath) =>
        name.Contains('/', StringComparison.Ordinal)
            ? UnixFile.IsExecutable(name)
            : searchPath
                .Split(':', StringSplitOptions.RemoveEmptyEntries)
                .Any(folder => UnixFile.IsExecutable(Path.Combine(folder, name)));

    private static void Authentication(Validation v)
    {
        if (v.Map("postgresql.authentication", required: true) is null)
        {
            return;
        }

        foreach (var user in new[] { "replication", "superuser" })
        {
            if (v.Map($"postgresql.authentication.{user}", required: true) is not null)
            {
                _ = v.Text($"postgresql.authentication.{user}.username", required: true);
            }
        }

        if (v.Map("postgresql.authentication.rewind") is not null)
        {
            _ = v.Text("postgresql.authentication.rewind.username", required: true);
        }
    }

    /// <summary>
    /// Checks that the PostgreSQL executables exist. Returns the path of <c>postgres</c>, or null if it is missing.
    /// </summary>
    private static string? Binaries(Validation v, JsonObject section, string searchPath)
    {
        var directory = v.Text("postgresql.bin_dir") ?? "";
        _ = v.Map("postgresql.bin_name");
        if (directory.Length > 0 && !Directory.Exists(directory))
        {
            v.Add(
                "postgresql.bin_dir",
                section["bin_dir"],
                File.Exists(directory)
                    ? $"'{directory}' is not a directory."
                    : $"Directory '{directory}' does not exist."
            );
            return null;
        }

        string? postgres = null;
        foreach (var tool in Tools)
        {
            var ownName = (section["bin_name"] as JsonObject)?[tool];
            var name = ValueParsers.Text(ownName) is { Length: > 0 } given ? given : tool;
            var found = (
                directory.Length > 0 ? [directory] : searchPath.Split(':', StringSplitOptions.RemoveEmptyEntries)
            )
                .Select(folder => Path.Combine(folder, name))
                .FirstOrDefault(File.Exists);
            if (found is null)
            {
                var path = ownName is null ? "postgresql.bin_dir" : $"postgresql.bin_name.{tool}";
                var where = directory.Length > 0 ? directory : "$PATH";
                v.Add(path, ownName ?? section["bin_dir"], $"does not contain '{name}' in '{where}'");
            }

            postgres = tool == "postgres" ? found : postgres;
        }

        return postgres;
    }

    private static async Task DataDirectoryAsync(Validation v, string? postgres)
    {
        const string Path = "postgresql.data_dir";
        if (v.Text(Path, required: true) is not { } directory)
        {
            return;
        }

        var problem = directory switch
        {
            "" => "is an empty string",
            _ when File.Exists(directory) => "is not a directory",
            _ when Directory.Exists(directory) => await ContentProblemAsync(directory, postgres, v.Stop),
            _ => null,
        };
        if (problem is not null)
        {
            v.Add(Path, v.At(Path), "didn't pass validation: " + problem);
        }
    }

    private static async Task<string?> ContentProblemAsync(string directory, string? postgres, CancellationToken stop)
    {
        string version;
        try
        {
            if (!Directory.EnumerateFileSystemEntries(directory).Any())
            {
                return null;
            }

            var versionFile = Path.Combine(directory, "PG_VERSION");
            if (!File.Exists(versionFile) || !File.Exists(Path.Combine(directory, "global", "pg_control")))
            {
                return "doesn't look like a valid data directory";
            }

            version = (await File.ReadAllTextAsync(versionFile, stop)).Trim();
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return "doesn't look like a valid data directory";
        }

        if (!Directory.Exists(Path.Combine(directory, "pg_wal")))
        {
            return "data dir for the cluster is not empty, but doesn't contain \"pg_wal\" directory";
        }

        var binary = postgres is null ? null : await BinaryVersionAsync(postgres, stop);
        return binary is null || binary == version
            ? null
            : $"data_dir directory postgresql version ({version}) doesn't match with 'postgres --version' output ({binary})";
    }

    /// <summary>
    /// Returns the major version from <c>postgres --version</c>, or null if the command fails or times out.
    /// </summary>
    private static async Task<string?> BinaryVersionAsync(string postgres, CancellationToken stop)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(Patience);
        try
        {
            using var process = Process.Start(
                new ProcessStartInfo(postgres, ["--version"])
                {
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                    UseShellExecute = false,
                    Environment = { ["LC_ALL"] = "C" },
                }
            );
            var output = process is null ? "" : await process.StandardOutput.ReadToEndAsync(deadline.Token);
            var words = output.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            var number = words.FirstOrDefault(word => char.IsAsciiDigit(word[0]));
            return number is null ? null : new string([.. number.TakeWhile(char.IsAsciiDigit)]);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception failed) when (failed is Win32Exception or IOException)
        {
            return null;
        }
    }
}
