using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;

namespace HaAgent.Hosting.Settings;

/// <summary>
/// Provides the effective settings. The local configuration overrides the dynamic configuration in the DCS, which
/// overrides the defaults.
/// </summary>
/// <remarks>
/// An invalid dynamic setting keeps its last good value. A cache file in the data directory preserves these values
/// across restarts.
/// <para>
/// The HA loop calls this class on the event loop thread, where disk access is not allowed, so files are read and
/// written on the thread pool.
/// </para>
/// </remarks>
internal sealed class SettingsSource : ISettingsSource
{
    private readonly Lock _lock = new();
    private readonly ILogger _logger;
    private readonly DcsCommandFilter _commandFilter;
    private readonly SettingsProblemLogger _problems;
    private readonly SettingsWorkQueue _work;
    private volatile bool _isReloadQueued;
    private readonly LocalReloader _reloader;
    private readonly AdvicePlatform _platform;
    private readonly DataOrigin _origin;
    private readonly Adoption? _adoption;
    private AgentOptions _options;
    private CheckedConfig _dynamic;

    /// <summary>
    /// The DCS document from which <see cref="_dynamic"/> was derived; null until a document has been read.
    /// </summary>
    private JsonObject? _dcsDocument;
    private IParameterCatalog? _catalog;

    /// <summary>
    /// Whether the last good values are known. While they are not, <see cref="_dynamic"/> can contain fallback values
    /// in place of invalid settings.
    /// </summary>
    private bool _hasLastGood;
    private long _changeCount;
    private long _reloadCount;
    private bool _isSaved = true;

    /// <summary>Whether archiving is suspended although the last document from the DCS does not say so.</summary>
    private bool _isSuspensionUnpublished;

    /// <summary>The last usable <c>/config</c>; null until this agent has read one.</summary>
    private volatile ConfigDocument? _accepted;

    /// <summary>Whether the settings are those of a new cluster, and <c>/config</c> has not been read since.</summary>
    private volatile bool _isInitialized;
    private Task _initializing = Task.CompletedTask;
    private volatile HaSettings _current;
    private string? _apiUrl;
    private string? _apiTlsKey;
    private bool _pushesLeaderToHaProxy;

    /// <exception cref="ConfigurationException">
    /// The cached or bootstrap dynamic configuration is invalid, and there is no previous one to fall back on.
    /// </exception>
    public SettingsSource(AgentOptions options, ILogger logger)
    {
        _platform = PlatformDetector.Detect(options.Local.Root, Environment.GetEnvironmentVariable);
        _options = options;
        _reloader = new LocalReloader(this, options.Local, logger);
        _work = new SettingsWorkQueue(logger);
        _problems = new SettingsProblemLogger(logger);
        _logger = logger;
        _commandFilter = new DcsCommandFilter(logger);
        _origin = new DataOrigin(options);

        // The cached configuration of the former cluster would turn a new standby cluster into a second primary.
        var cached = _origin.IsNewStandbyCluster ? null : ReadCache();
        _adoption = _origin.IsNewToAgents() && !_origin.IsNewStandbyCluster ? new Adoption(options) : null;
        NewClusterObstacle = _origin.FindCacheConflict(cached)
            ?? _adoption?.Obstacle
            ?? (_origin.IsNewToAgents() ? NewClusterMode.FindUnreadableFile(options) : null);
        if (cached is null && options.Bootstrap.Errors is [var error, ..])
        {
            throw error;
        }

        // Errors in bootstrap.dcs reach this point only if a cache file exists. The cluster is then already
        // bootstrapped, so they are only logged.
        foreach (var notice in options.Bootstrap.Errors.Select(e => e.Message).Concat(options.Bootstrap.Warnings))
        {
            HostLog.Notice(logger, notice);
        }

        _dynamic = cached ?? new CheckedConfig(_adoption?.InitialConfig ?? options.Bootstrap.Dcs, []);
        _hasLastGood = HasLastGoodValues(cached);
        _current = ReadSettings(_dynamic.Document, options.Local) switch
        {
            HaSettingsResult.Accepted accepted => LogAndAnnotate(accepted),
            HaSettingsResult.Rejected rejected => throw new ConfigurationException(rejected.Problem),
        };
    }

    /// <summary>Set once during startup, before the settings can change.</summary>
    public ISettingsListener? Listener { get; set; }

    /// <summary>
    /// Returns the parameter catalog of the local server, or null if it is unknown. Set once during startup.
    /// </summary>
    public Func<IParameterCatalog?> Catalog { get; set; } = static () => null;

    /// <summary>
    /// Raised on any thread when <see cref="Current"/> was replaced outside of <see cref="Accept"/>, for example by a
    /// reload of the local files.
    /// </summary>
    public event Action? Changed;

    public HaSettings Current => _current;

    /// <summary>Why the agent must not start unless the DCS has a <c>/config</c>; null if it may.</summary>
    public string? NewClusterObstacle { get; }

    /// <inheritdoc cref="LocalReloader.LastError"/>
    public string? ReloadError => _reloader.LastError;

    public ReloadResults ReloadResults => _reloader.Results;

    /// <summary>The local options in force. Only a reload replaces them.</summary>
    public AgentOptions Options => _options;

    public string DynamicJson
    {
        get
        {
            lock (_lock)
            {
                return JsonText.Compact(_dynamic.Document);
            }
        }
    }

    /// <summary>A copy of the effective dynamic configuration.</summary>
    public JsonObject Dynamic
    {
        get
        {
            lock (_lock)
            {
                return GetFilteredDynamic();
            }
        }
    }

    public void Accept(ConfigDocument document)
    {
        var stored = document.Parse();
        lock (_lock)
        {
            if (stored is not null && !document.HasLostSettings(_current))
            {
                _accepted = document;
                _isInitialized = false;

                // Replacing the document, for example with that of the source cluster, must not end a suspension.
                _isSuspensionUnpublished =
                    _current.IsArchivingSuspended
                    && (stored["haagent"] as JsonObject)?[ArchiveSchema.IsSuspended.Key] is null;
                Apply(_isSuspensionUnpublished ? WithSuspension(stored) : stored, _dynamic.Document);
            }
        }
    }

    public Task InitializeClusterAsync(bool isBootstrapped)
    {
        lock (_lock)
        {
            // A second attempt would only block another thread on the same disk.
            if (_initializing.IsCompleted)
            {
                var accepted = _accepted;
                _initializing = Task.Run(() =>
                {
                    if (isBootstrapped || (accepted is null && _origin.IsNewToAgents()))
                    {
                        InitializeCluster(accepted, isBootstrapped ? null : _adoption);
                    }
                });
            }

            return _initializing;
        }
    }

    /// <summary>
    /// Saves the settings of a new cluster before its data directory counts as complete. A restarted agent would
    /// otherwise take the cache file of a restored backup for that of this cluster. Performs blocking I/O.
    /// </summary>
    public void OnBootstrapCompleting() => InitializeCluster(accepted: null, adoption: null);

    /// <param name="accepted">The expected <see cref="_accepted"/>. Any other <c>/config</c> takes precedence.</param>
    private void InitializeCluster(ConfigDocument? accepted, Adoption? adoption)
    {
        if (_isInitialized || _accepted != accepted)
        {
            return;
        }

        var mode = NewClusterMode.Choose(_options, Dynamic, _logger);
        var own = adoption?.Complete();
        lock (_lock)
        {
            if (_accepted != accepted)
            {
                return;
            }

            _isInitialized = true;
            if (mode is not null || own is not null)
            {
                var document = own?.AddTo(_dynamic.Document) ?? _dynamic.Document.DeepClone().AsObject();
                MergePatch.Apply(document, mode is null ? [] : new JsonObject { [SyncSchema.Mode.Key] = mode });
                Apply(document, _dynamic.Document);
            }
        }

        RecheckAndSave(isCatalogNew: false);
        Changed?.Invoke();
    }

    /// <summary>
    /// Sets <c>haagent.suspend_archiving</c>, which this member writes to the DCS once it leads. Performs blocking I/O.
    /// </summary>
    public void SuspendArchiving()
    {
        lock (_lock)
        {
            _isSuspensionUnpublished = true;
            Apply(WithSuspension(_dynamic.Document), _dynamic.Document);
        }

        // The backup contains the cache file of its source, which a restarted agent would use.
        RecheckAndSave(isCatalogNew: false);
        Changed?.Invoke();
    }

    private static JsonObject WithSuspension(JsonObject document)
    {
        var result = document.DeepClone().AsObject();
        MergePatch.Apply(result, new() { ["haagent"] = new JsonObject { [ArchiveSchema.IsSuspended.Key] = true } });
        return result;
    }

    /// <summary>Sets the URL at which the other members reach this member's REST API, and its TLS key.</summary>
    public void SetApi(string apiUrl, string? tlsKey)
    {
        lock (_lock)
        {
            _apiUrl = apiUrl;
            _apiTlsKey = tlsKey;
            _current = _current with { ApiUrl = apiUrl, ApiTlsKey = tlsKey };
        }

        Changed?.Invoke();
    }

    public void SetPushesLeaderToHaProxy(bool pushes)
    {
        lock (_lock)
        {
            _pushesLeaderToHaProxy = pushes;
            _current = _current with { PushesLeaderToHaProxy = pushes };
        }

        Changed?.Invoke();
    }

    /// <summary>
    /// Saves the dynamic configuration to the cache file in the background, if the configuration or the parameter
    /// catalog has changed. Call only when the data directory exists.
    /// </summary>
    public void SaveIfChanged()
    {
        lock (_lock)
        {
            var catalog = Catalog();
            if (!_isSaved || (_dcsDocument is not null && catalog != _catalog))
            {
                var isCatalogNew = catalog != _catalog;
                _isSaved = true;
                _catalog = catalog;
                _work.Enqueue(() =>
                {
                    RecheckAndSave(isCatalogNew);
                    return Task.CompletedTask;
                });
            }
        }
    }

    public void ReloadLocal()
    {
        lock (_lock)
        {
            // A reload that has not begun will read the present file, so it also serves this request.
            if (!_isReloadQueued)
            {
                _isReloadQueued = true;
                _work.Enqueue(() =>
                {
                    _isReloadQueued = false;
                    return _reloader.ReloadAsync();
                });
            }
        }
    }

    /// <summary>Applies changed certificate, password and token files in the background.</summary>
    public void ReloadCredentials()
    {
        lock (_lock)
        {
            _work.Enqueue(_reloader.ReloadCredentialsAsync);
        }
    }

    /// <summary>Puts reloaded options into force.</summary>
    /// <returns>False if the settings that result from them were rejected. Nothing has changed then.</returns>
    public bool TryApplyReloaded(AgentOptions options)
    {
        lock (_lock)
        {
            if (!TryReplaceSettings(_dynamic, options.Local, isReload: true))
            {
                return false;
            }

            _options = options;
            Listener?.ConfigurePostgres(options.Postgres, GetFilteredDynamic());
        }

        Changed?.Invoke();
        return true;
    }

    /// <summary>Puts options into force that differ only in their credentials.</summary>
    public void ApplyCredentials(AgentOptions options)
    {
        lock (_lock)
        {
            // Applying the configuration writes a standby's password file, and reloads the server's own TLS files.
            Listener?.ConfigurePostgres(options.Postgres, GetFilteredDynamic());
            _current = _current with { ConfigGeneration = ++_changeCount };
            _options = options;
        }

        Changed?.Invoke();
    }

    /// <summary>
    /// Returns the dynamic configuration without the command settings that this node must ignore. The cache file keeps
    /// the unfiltered version.
    /// </summary>
    private JsonObject GetFilteredDynamic() => _commandFilter.Apply(_dynamic.Document, _options.Local);

    /// <returns>False if the new settings were rejected.</returns>
    private bool TryReplaceSettings(CheckedConfig dynamic, LocalConfiguration local, bool isReload = false)
    {
        switch (ReadSettings(dynamic.Document, local))
        {
            case HaSettingsResult.Accepted accepted:
                if (isReload || !JsonNode.DeepEquals(dynamic.Document, _dynamic.Document))
                {
                    _changeCount++;
                    _reloadCount += isReload ? 1 : 0;
                }

                _dynamic = dynamic;
                _current = LogAndAnnotate(accepted);
                return true;
            case HaSettingsResult.Rejected rejected:
                HostLog.DynamicConfigurationRejected(_logger, rejected.Problem);
                return false;
            default:
                throw new System.Diagnostics.UnreachableException();
        }
    }

    private HaSettingsResult ReadSettings(JsonObject dynamic, LocalConfiguration local) =>
        HaSettingsReader.Read(_commandFilter.Apply(dynamic, local), local.ToLocalSettings());

    /// <summary>
    /// Logs notices and invalid settings. Returns the accepted settings, completed with the validation
    /// results, the change counters and the API URL.
    /// </summary>
    private HaSettings LogAndAnnotate(HaSettingsResult.Accepted accepted)
    {
        _problems.LogNotices([.. accepted.Notices, .. _dynamic.Warnings]);
        _problems.LogInvalid(_dynamic.Invalid, _hasLastGood);
        var settings = _dynamic.ApplyTo(accepted.Settings, _hasLastGood);
        return settings with
        {
            ConfigGeneration = _changeCount,
            ReloadCount = _reloadCount,
            HasUnpublishedSetting = _isSuspensionUnpublished,
            ApiUrl = _apiUrl,
            ApiTlsKey = _apiTlsKey,
            PushesLeaderToHaProxy = _pushesLeaderToHaProxy,
            Platform = _platform,
        };
    }

    private static bool HasLastGoodValues([NotNullWhen(true)] CheckedConfig? cached) =>
        cached is not null && !cached.Critical.Any();

    private CheckedConfig? ReadCache() =>
        DynamicConfigurationCache.Read(_options.Postgres.DataDirectory) is { } cached
            ? CheckedConfig.Validate(cached, _options.Bootstrap.Dcs)
            : null;

    /// <summary>
    /// Applies a document from the DCS, replacing its invalid values with those from <paramref name="lastGood"/>.
    /// </summary>
    private void Apply(JsonObject stored, JsonObject lastGood)
    {
        _catalog = Catalog();
        if (TryReplaceSettings(CheckedConfig.Validate(stored, lastGood, _catalog), _options.Local))
        {
            _dcsDocument = stored;
            _hasLastGood |= _dynamic.Invalid.IsEmpty;
            Listener?.ConfigurePostgres(_options.Postgres, GetFilteredDynamic());
            _isSaved = false;
        }
    }

    /// <summary>
    /// Validates the DCS document again if the parameter catalog is new, or if the cache file supplies last good values
    /// that were unknown. Then saves the result, unless it contains fallback values for critical settings.
    /// </summary>
    private void RecheckAndSave(bool isCatalogNew)
    {
        // A base backup includes the cache file of the member that it was taken from. That file has the last good
        // values, which a new member lacks.
        var inherited = ReadCache();
        JsonObject? toSave;
        bool hasChanged;
        lock (_lock)
        {
            var previous = _current;
            if (_dcsDocument is not null && !_hasLastGood && HasLastGoodValues(inherited))
            {
                _hasLastGood = true;
                Apply(_dcsDocument, inherited.Document);
            }
            else if (_dcsDocument is not null && isCatalogNew)
            {
                Apply(_dcsDocument, _dynamic.Document);
            }

            // Do not save fallback values. After a restart they would be mistaken for the last good values.
            toSave = _hasLastGood || !_dynamic.Critical.Any() ? _dynamic.Document.DeepClone().AsObject() : null;
            _isSaved = true;
            hasChanged = !ReferenceEquals(previous, _current);
        }

        if (hasChanged)
        {
            Changed?.Invoke();
        }

        if (toSave is not null)
        {
            Save(toSave);
        }
    }

    private void Save(JsonObject dynamic)
    {
        if (DynamicConfigurationCache.Write(_options.Postgres.DataDirectory, dynamic) is { } problem)
        {
            HostLog.Notice(_logger, problem.Text);
        }
    }
}
