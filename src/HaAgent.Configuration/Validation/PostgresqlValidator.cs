using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>
/// The part of <c>--validate-config</c> that checks the <c>postgresql</c> section: addresses, executables, commands and
/// the data directory.
/// </summary>
internal static class PostgresqlValidator
{
    private const string NotExecutableMessage = "does not exist or is not executable.";

    private static readonly string[] RequiredExecutables =
    [
        "pg_ctl",
        "initdb",
        "pg_controldata",
        "pg_basebackup",
        "postgres",
        "pg_isready",
    ];

    private static readonly TimeSpan VersionTimeout = TimeSpan.FromSeconds(5);

    public static async Task ValidateAsync(ValidationContext validation, string searchPath)
    {
        if (validation.CheckMap("postgresql", required: true) is not { } section)
        {
            return;
        }

        await validation.CheckListenAddressAsync("postgresql.listen", defaultPort: 5432);
        await validation.CheckConnectAddressAsync("postgresql.connect_address", defaultPort: 5432, required: true);
        await validation.CheckConnectAddressAsync("postgresql.proxy_address", defaultPort: 5432);
        CheckAuthentication(validation);
        var postgres = CheckBinaries(validation, section, searchPath);
        await CheckDataDirectoryAsync(validation, postgres);
        validation.CheckStrings("postgresql.", "config_dir", "pgpass", "database", "krbsrvname", "custom_conf");
        _ = validation.CheckMap("postgresql.parameters");
        foreach (var path in new[] { "postgresql.pg_hba", "postgresql.pg_ident", "bootstrap.pg_hba" })
        {
            CheckLineList(validation, path);
        }

        validation.CheckInteger("postgresql.pg_ctl_timeout", min: 0);
        validation.CheckBooleans(
            "postgresql.",
            "use_unix_socket",
            "use_unix_socket_repl",
            "use_pg_rewind",
            "remove_data_directory_on_rewind_failure",
            "remove_data_directory_on_diverged_timelines"
        );
        _ = validation.CheckMap("postgresql.callbacks");
        CheckCommands(validation, "postgresql", searchPath);
        CheckCommands(validation, "bootstrap.dcs.postgresql", searchPath);
        CheckReplicaMethods(validation, section, searchPath);
        CheckBootstrapMethod(validation, searchPath);
        CheckPostBootstrapScript(validation, searchPath);
    }

    /// <summary>
    /// Checks that the executables of the replica creation methods exist. A missing executable would otherwise go
    /// unnoticed until a replica is needed. Malformed commands are reported by the startup checks.
    /// </summary>
    private static void CheckReplicaMethods(ValidationContext validation, JsonObject section, string searchPath)
    {
        foreach (var method in ReplicaMethod.Read(section, onError: _ => { }))
        {
            CheckExecutable(validation, $"postgresql.{method.Name}.command", method.Invocation, searchPath);
        }
    }

    private static void CheckBootstrapMethod(ValidationContext validation, string searchPath)
    {
        try
        {
            var method = BootstrapMethod.Read(validation.Find("bootstrap") as JsonObject);
            CheckExecutable(validation, $"bootstrap.{method?.Name}.command", method?.Invocation, searchPath);
        }
        catch (ConfigurationException)
        {
            // Do not report a malformed method here, because the startup checks already report it.
        }
    }

    private static void CheckExecutable(
        ValidationContext validation,
        string path,
        MethodCommand? command,
        string searchPath
    )
    {
        if (command is { Command: [var name, ..] } && !IsExecutable(name, searchPath))
        {
            validation.Report(new ConfigurationException(path, name, NotExecutableMessage).Message);
        }
    }

    /// <summary>Checks a setting that is either a list of lines or one multi-line string.</summary>
    private static void CheckLineList(ValidationContext validation, string path)
    {
        if (validation.Find(path)?.GetValueKind() != JsonValueKind.String)
        {
            _ = validation.CheckList(path);
        }
        else if (string.IsNullOrWhiteSpace(validation.CheckString(path)))
        {
            validation.Report(path, validation.Find(path), "is an empty list");
        }
    }

    /// <summary>
    /// Checks that the callbacks and scripts can be executed. A <c>pre_promote</c> script that cannot run, for example,
    /// would prevent every promotion of this node.
    /// </summary>
    private static void CheckCommands(ValidationContext validation, string section, string searchPath)
    {
        if (validation.Find(section) is not JsonObject commands)
        {
            return;
        }

        foreach (
            var error in OperatorCommands.Validate(commands, section + ".", executable =>
                IsExecutable(executable, searchPath)
            )
        )
        {
            validation.Report(error);
        }
    }

    /// <summary>
    /// Checks that the post-bootstrap script can be executed. A missing script would make the bootstrap fail after the
    /// cluster has been partly created.
    /// </summary>
    private static void CheckPostBootstrapScript(ValidationContext validation, string searchPath)
    {
        var path = PythonTruth.IsTruthy(validation.Find("bootstrap.post_bootstrap"))
            ? "bootstrap.post_bootstrap"
            : "bootstrap.post_init";
        if (!PythonTruth.IsTruthy(validation.Find(path)) || validation.CheckString(path) is not { } command)
        {
            return;
        }

        try
        {
            if (ShellArguments.Split(command) is [var executable, ..] && !IsExecutable(executable, searchPath))
            {
                validation.Report(new ConfigurationException(path, executable, NotExecutableMessage).Message);
            }
        }
        catch (FormatException e)
        {
            // The command is not printed, because it may contain a secret.
            validation.Report($"{path}: cannot be split into arguments: {e.Message}.");
        }
    }

    private static bool IsExecutable(string name, string searchPath) =>
        name.Contains('/', StringComparison.Ordinal)
            ? FileAccessChecks.IsExecutable(name)
            : searchPath
                .Split(':', StringSplitOptions.RemoveEmptyEntries)
                .Any(searchDirectory => FileAccessChecks.IsExecutable(Path.Combine(searchDirectory, name)));

    private static void CheckAuthentication(ValidationContext validation)
    {
        if (validation.CheckMap("postgresql.authentication", required: true) is null)
        {
            return;
        }

        foreach (var user in new[] { "replication", "superuser" })
        {
            if (validation.CheckMap($"postgresql.authentication.{user}", required: true) is not null)
            {
                _ = validation.CheckString($"postgresql.authentication.{user}.username", required: true);
            }
        }

        if (validation.CheckMap("postgresql.authentication.rewind") is not null)
        {
            _ = validation.CheckString("postgresql.authentication.rewind.username", required: true);
        }
    }

    /// <summary>
    /// Checks that the PostgreSQL executables exist. Returns the path of the <c>postgres</c> executable, or null if
    /// that executable is missing.
    /// </summary>
    private static string? CheckBinaries(ValidationContext validation, JsonObject section, string searchPath)
    {
        var directory = validation.CheckString("postgresql.bin_dir") ?? "";
        _ = validation.CheckMap("postgresql.bin_name");
        if (directory.Length > 0 && !Directory.Exists(directory))
        {
            validation.Report(
                "postgresql.bin_dir",
                section["bin_dir"],
                File.Exists(directory)
                    ? $"'{directory}' is not a directory."
                    : $"Directory '{directory}' does not exist."
            );
            return null;
        }

        string? postgres = null;
        foreach (var executable in RequiredExecutables)
        {
            var customName = (section["bin_name"] as JsonObject)?[executable];
            var name = ValueParsers.GetText(customName) is { Length: > 0 } given ? given : executable;
            var found = (
                directory.Length > 0 ? [directory] : searchPath.Split(':', StringSplitOptions.RemoveEmptyEntries)
            )
                .Select(searchDirectory => Path.Combine(searchDirectory, name))
                .FirstOrDefault(File.Exists);
            if (found is null)
            {
                var path = customName is null ? "postgresql.bin_dir" : $"postgresql.bin_name.{executable}";
                var where = directory.Length > 0 ? directory : "$PATH";
                validation.Report(path, customName ?? section["bin_dir"], $"does not contain '{name}' in '{where}'");
            }

            postgres = executable == "postgres" ? found : postgres;
        }

        return postgres;
    }

    private static async Task CheckDataDirectoryAsync(ValidationContext validation, string? postgres)
    {
        const string Path = "postgresql.data_dir";
        if (validation.CheckString(Path, required: true) is not { } directory)
        {
            return;
        }

        var problem = directory switch
        {
            "" => "is an empty string",
            _ when File.Exists(directory) => "is not a directory",
            _ when Directory.Exists(directory) => await FindDataDirectoryProblemAsync(
                directory,
                postgres,
                validation.Cancellation
            ),
            _ => null,
        };
        if (problem is not null)
        {
            validation.Report(Path, validation.Find(Path), "didn't pass validation: " + problem);
        }
    }

    /// <summary>
    /// Returns the problem with an existing data directory, in Patroni's wording; null if the directory is empty or
    /// valid.
    /// </summary>
    private static async Task<string?> FindDataDirectoryProblemAsync(
        string directory,
        string? postgres,
        CancellationToken cancellationToken
    )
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

            version = (await File.ReadAllTextAsync(versionFile, cancellationToken)).Trim();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return "doesn't look like a valid data directory";
        }

        if (!Directory.Exists(Path.Combine(directory, "pg_wal")))
        {
            return "data dir for the cluster is not empty, but doesn't contain \"pg_wal\" directory";
        }

        var binaryVersion = postgres is null ? null : await GetBinaryVersionAsync(postgres, cancellationToken);
        return binaryVersion is null || binaryVersion == version
            ? null
            : $"data_dir directory postgresql version ({version}) doesn't match with 'postgres --version' output ({binaryVersion})";
    }

    /// <summary>
    /// Returns the major version from <c>postgres --version</c>, or null if the command fails or times out.
    /// </summary>
    private static async Task<string?> GetBinaryVersionAsync(string postgres, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(VersionTimeout);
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
            var fields = output.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            var number = fields.FirstOrDefault(token => char.IsAsciiDigit(token[0]));
            return number is null ? null : new string([.. number.TakeWhile(char.IsAsciiDigit)]);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception error) when (error is Win32Exception or IOException)
        {
            return null;
        }
    }
}
