using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Registration;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Settings;

public sealed class SettingsReloadTests : IDisposable
{
    private const string InitialYaml = """
        name: a
        scope: demo
        etcd3: {host: '127.0.0.1:1'}
        restapi: {listen: '127.0.0.1:8008'}
        log: {level: INFO}
        postgresql:
          listen: 127.0.0.1:5432
          data_dir: /nowhere/data
          parameters: {work_mem: 4MB}
          pg_hba: [local all all trust]
        """;

    private readonly TempDirectory _directory = TempDirectory.Create("reload");
    private readonly RecordingSettingsListener _listener = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task NotifiesPostgresThenOtherComponents()
    {
        var settings = Open(InitialYaml);
        Write(
            InitialYaml
                .Replace("4MB", "8MB", StringComparison.Ordinal)
                .Replace("[local all all trust]", "[local all all reject]", StringComparison.Ordinal)
                .Replace("INFO", "DEBUG", StringComparison.Ordinal)
        );

        await ReloadAsync(settings);

        Assert.Equal(["begins", "server", "components", "ends"], _listener.Calls);
        Assert.Equal(LogLevel.Debug, _listener.Options!.Log.Level);
        var server = PostgresEffectiveConfiguration.Build(_listener.Options.Postgres, _listener.Dynamic!);
        Assert.Equal("8MB", server.GetParameters(isPrimary: true)["work_mem"]);
        Assert.Equal(["local all all reject"], server.GetHbaLines(isPrimary: true));
        Assert.Equal(1, settings.Current.ConfigGeneration);
    }

    [Fact]
    public async Task ConfirmsReloadAndWarnsAboutStartupOnlySettings()
    {
        using var log = new CapturedLog();
        var settings = Open(InitialYaml, log);
        Write(
            InitialYaml
                .Replace("name: a", "name: b", StringComparison.Ordinal)
                .Replace("demo", "other", StringComparison.Ordinal)
                .Replace("/nowhere/", "/elsewhere/", StringComparison.Ordinal)
                .Replace("0.1:1'", "0.1:2'", StringComparison.Ordinal)
                .Replace("4MB", "8MB", StringComparison.Ordinal)
        );

        await ReloadAsync(settings);

        Assert.Equal(
            ["scope", "name", "postgresql.data_dir"],
            log.GetLines(LogLevel.Warning).Select(line => line.Split(" has changed, ")[0])
        );
        Assert.Contains("The local configuration has been reloaded", log.GetLines(LogLevel.Information));
    }

    [Fact]
    public void TreatsRunDirectoryAsStartupOnly()
    {
        var reloaded = new JsonObject { ["haagent"] = new JsonObject { ["run_dir"] = "/elsewhere" } };

        Assert.Equal(["haagent.run_dir"], AgentSchema.Local.FindStartupOnlyChanges(atStartup: [], reloaded));
    }

    [Fact]
    public async Task ReconfiguresPostgres_EvenWhenNothingChanged()
    {
        var settings = Open(InitialYaml);
        await ReloadAsync(settings);
        Assert.Equal(["begins", "server", "components", "ends"], _listener.Calls);
        Assert.Equal(1, settings.Current.ConfigGeneration);
    }

    [Theory]
    [InlineData("name: [")]
    [InlineData(
        "name: a\nscope: demo\nrestapi: {listen: '127.0.0.1:8008'}\npostgresql: {data_dir: /x, listen: 'a:b:c'}"
    )]
    [InlineData("name: a\nscope: demo\nrestapi: {listen: 'nowhere'}\npostgresql: {data_dir: /x, listen: '*:5432'}")]
    public async Task ChangesNothingButFinishes_WhenFileIsInvalid(string yaml)
    {
        var settings = Open(InitialYaml);
        Write(yaml);
        await ReloadAsync(settings);
        Assert.Equal(["begins", "ends"], _listener.Calls);
        Assert.Equal(0, settings.Current.ConfigGeneration);
    }

    [Fact]
    public async Task LogsErrorAndAllowsNextReload_WhenComponentFails()
    {
        var log = new ExceptionLogger();
        var settings = Open(InitialYaml, log);
        _listener.Fault = new InvalidOperationException("the component failed");
        await ReloadAsync(settings);
        await Eventually.HoldsAsync(
            "the fault is logged",
            TimeSpan.FromSeconds(20),
            () => log.Errors.Contains(_listener.Fault),
            TestContext.Current.CancellationToken
        );

        _listener.Reset();
        await ReloadAsync(settings);
        Assert.Equal(["begins", "server", "components", "ends"], _listener.Calls);
        Assert.Single(log.Errors);
    }

    [Fact]
    public void AppliesDcsDocumentWithoutReload_AndLastDuplicateKeyWins()
    {
        var settings = Open(InitialYaml);
        settings.Accept(new ConfigDocument("""{"ttl":40,"ttl":50}""", new(1)));
        Assert.Equal(["server"], _listener.Calls);
        Assert.Equal(TimeSpan.FromSeconds(50), settings.Current.Ttl);
    }

    [Fact]
    public void ResumesCluster_WhenPauseWasTheOnlySetting()
    {
        var settings = Open(InitialYaml);
        settings.Accept(new ConfigDocument("""{"pause":true}""", new(1)));
        Assert.True(settings.Current.Pause);
        settings.Accept(new ConfigDocument("{}", new(2)));
        Assert.False(settings.Current.Pause);
    }

    [Fact]
    public void KeepsSettings_WhenDcsDocumentBecomesEmpty()
    {
        var settings = Open(InitialYaml);
        settings.Accept(new ConfigDocument("""{"pause":true,"ttl":40}""", new(1)));
        settings.Accept(new ConfigDocument("{}", new(2)));
        Assert.True(settings.Current.Pause);
        Assert.Equal(TimeSpan.FromSeconds(40), settings.Current.Ttl);
        Assert.True(settings.Current.HasSettingsBesidesPause);
    }

    private SettingsSource Open(string yaml, ILogger? log = null)
    {
        Write(yaml);
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _directory.Path };
        var local = LocalConfiguration.Load(_directory.GetFilePath("haagent.yml"), environment, AgentSchema.Local);
        return new SettingsSource(AgentOptions.Load(local, environment), log ?? NullLogger.Instance)
        {
            Listener = _listener,
        };
    }

    private void Write(string yaml) => File.WriteAllText(_directory.GetFilePath("haagent.yml"), yaml);

    private async Task ReloadAsync(SettingsSource settings)
    {
        settings.ReloadLocal();
        await _listener.Finished.Task.WaitAsync(TimeSpan.FromSeconds(20), TestContext.Current.CancellationToken);
    }

    private sealed class RecordingSettingsListener : ISettingsListener
    {
        public List<string> Calls { get; } = [];

        public TaskCompletionSource Finished { get; private set; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>If set, <see cref="ApplyReloadedOptionsAsync"/> throws this exception.</summary>
        public Exception? Fault { get; set; }

        public JsonObject? Dynamic { get; private set; }

        public AgentOptions? Options { get; private set; }

        public void Reset()
        {
            Fault = null;
            Calls.Clear();
            Finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        public void OnReloadStarted() => Calls.Add("begins");

        public void ConfigurePostgres(PostgresOptions local, JsonObject dynamicConfig)
        {
            Calls.Add("server");
            Dynamic = dynamicConfig;
        }

        public async Task ApplyReloadedOptionsAsync(AgentOptions reloaded)
        {
            await Task.Yield();
            Calls.Add("components");
            Options = reloaded;
            if (Fault is { } fault)
            {
                throw fault;
            }
        }

        public Task ApplyCredentialsAsync(AgentOptions reloaded) => Task.CompletedTask;

        public void OnReloadFinished()
        {
            Calls.Add("ends");
            Finished.SetResult();
        }
    }

    private sealed class ExceptionLogger : ILogger
    {
        public System.Collections.Concurrent.ConcurrentQueue<Exception> Errors { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (exception is not null)
            {
                Errors.Enqueue(exception);
            }
        }
    }
}
