using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Yaml;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Registration;
using HaAgent.Setup;
using HaAgent.Setup.Validation;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Setup;

/// <summary>Runs one configuration file through validation, a start and a reload, using the agent's own code.</summary>
/// <remarks>
/// <see cref="ValidateAsync"/>, <see cref="StartAsync"/> and <see cref="ReloadAsync"/> return the message of a
/// configuration error, or an empty string on success. Other exceptions propagate.
/// </remarks>
internal sealed class ConfigurationHarness : IDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("config");
    private readonly JsonObject _valid;

    /// <summary>Writes a valid configuration file and loads it.</summary>
    /// <param name="binDirectory">The value of <c>bin_dir</c>; null selects the installed PostgreSQL.</param>
    public ConfigurationHarness(string? binDirectory = null)
    {
        _valid = Parse(
            $$"""
            scope: demo
            name: a
            restapi: {listen: '127.0.0.1:{{Ports.Lease()}}', connect_address: '192.0.2.1:8008'}
            etcd3: {url: 'http://127.0.0.1:1'}
            bootstrap: {dcs: {ttl: 30} }
            postgresql:
              listen: 127.0.0.1:{{Ports.Lease()}}
              connect_address: 192.0.2.1:5432
              data_dir: '{{_directory.GetFilePath("data")}}'
              pgpass: '{{_directory.GetFilePath("pgpass")}}'
              bin_dir: '{{binDirectory ?? PostgresInstallation.BinDirectory}}'
              parameters: {work_mem: 4MB}
              authentication: {superuser: {username: postgres}, replication: {username: replicator} }
            """
        );
        Environment = new() { ["RUNTIME_DIRECTORY"] = _directory.Path };
        Write("{}");
        Running = Load();
    }

    public Dictionary<string, string> Environment { get; }

    /// <summary>
    /// The options of the simulated agent: those of the valid file, updated by every accepted reload.
    /// </summary>
    public AgentOptions Running { get; private set; }

    /// <summary>The warnings of the last validation.</summary>
    public string Warnings { get; private set; } = "";

    public string DirectoryPath => _directory.Path;

    public string File => _directory.GetFilePath("haagent.yml");

    public JsonObject Valid => _valid.DeepClone().AsObject();

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    /// <summary>Writes the valid file with a YAML merge patch applied.</summary>
    public void Write(string patch)
    {
        var root = Valid;
        MergePatch.Apply(root, Parse(patch));
        System.IO.File.WriteAllText(File, JsonText.Spaced(root)); // JSON is valid YAML.
    }

    public Task<string> ValidateAsync() =>
        CaptureErrorAsync(async () =>
        {
            var local = LocalConfiguration.Load(File, Environment, AgentSchema.Local);
            var validation = new ValidationContext(local, ignoreListenPort: true, TestToken);
            await ConfigurationValidator.ValidateAsync(validation, searchPath: "");
            await StartupDryRun.RunAsync(validation);
            Warnings = string.Join('\n', validation.Warnings);
            _ = ConfigurationValidator.ToYaml(local);
            return string.Join('\n', validation.Problems);
        });

    public Task<string> StartAsync() =>
        CaptureErrorAsync(async () =>
        {
            _ = await StartupCheck.RunAsync(LocalConfiguration.Load(File, Environment, AgentSchema.Local), TestToken);
            Apply(Load());
            return "";
        });

    public Task<string> ReloadAsync() =>
        CaptureErrorAsync(() =>
        {
            var options = Running.Local.Reload() is { } reloaded ? Running.WithReloadedSections(reloaded) : Running;
            Apply(options);
            Running = options;
            return Task.FromResult("");
        });

    public AgentOptions Load() =>
        AgentOptions.Load(LocalConfiguration.Load(File, Environment, AgentSchema.Local), Environment);

    private static JsonObject Parse(string yaml) => Yaml11.Parse(yaml, "test")!.AsObject();

    private static void Apply(AgentOptions options)
    {
        var settings = new SettingsSource(options, NullLogger.Instance);
        var server = PostgresEffectiveConfiguration.Build(options.Postgres, settings.Dynamic);
        _ = (server.GetParameters(isPrimary: true), server.GetHbaLines(isPrimary: false), server.ConnUrl);
        _ = (options.Rest.ApiUrl, RecordFormat.Compile(options.Log, out _));
    }

    private static async Task<string> CaptureErrorAsync(Func<Task<string>> run)
    {
        try
        {
            return await run();
        }
        catch (ConfigurationException error)
        {
            return error.Message;
        }
    }
}
