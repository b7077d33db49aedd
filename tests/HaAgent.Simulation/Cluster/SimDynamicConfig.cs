using System.Text.Json.Nodes;
using HaAgent.Simulation.Etcd;

namespace HaAgent.Simulation.Cluster;

/// <summary>The dynamic configuration in <c>/config</c>, and the operator's changes to it.</summary>
internal sealed class SimDynamicConfig
{
    private readonly SimCluster _cluster;
    private (string Mode, bool IsStrict, int Nodes) _requestedSync;
    private bool _isPauseRequested;
    private bool _hasFailsafeSetting;
    private bool _hasFastProfile;

    public SimDynamicConfig(SimCluster cluster)
    {
        _cluster = cluster;
        ResetSettings();
        LongestTtl = cluster.Plan.FallbackTtl;
    }

    /// <summary>The timing settings last written to <c>/config</c>, in seconds.</summary>
    public (int Ttl, int LoopWait, int RetryTimeout) Timing { get; private set; }

    /// <summary>
    /// The committed <c>ttl</c> and <c>loop_wait</c>, in seconds. They differ from <see cref="Timing"/> if an
    /// operator's change was lost, for example because the DCS had neither a quorum nor the key.
    /// </summary>
    public (int Ttl, int LoopWait) CommittedTiming { get; private set; }

    /// <summary>
    /// The committed <c>synchronous_mode</c> and <c>synchronous_mode_strict</c>. An operator's change can be lost.
    /// </summary>
    public (string Mode, bool IsStrict) Synchronous { get; private set; }

    /// <summary><c>failsafe_mode</c> as last written to <c>/config</c>.</summary>
    public bool IsFailsafe => _hasFailsafeSetting || _hasFastProfile;

    /// <summary>The largest <c>ttl</c> that has been in effect, in seconds. No lease lasts longer.</summary>
    public int LongestTtl { get; private set; }

    /// <summary>True if <c>/config</c> contains the <c>pause</c> setting.</summary>
    public bool IsPausedInDcs =>
        _cluster.Etcd.Find(SimCluster.Prefix + "config")?.Value.Contains("\"pause\"", StringComparison.Ordinal) == true;

    /// <summary>Writes <c>/config</c> as <c>haagentctl edit-config</c> does. Network faults do not affect it.</summary>
    public void PutConfig(bool pause)
    {
        _cluster.Operator.RecordRequest();
        _isPauseRequested = pause;
        var document = (
            _cluster.Plan with
            {
                Ttl = Timing.Ttl,
                LoopWait = Timing.LoopWait,
                RetryTimeout = Timing.RetryTimeout,
                SyncMode = _requestedSync.Mode,
                IsStrict = _requestedSync.IsStrict,
                SyncNodeCount = _requestedSync.Nodes,
                Failsafe = _hasFailsafeSetting,
                HasFastProfile = _hasFastProfile,
            }
        ).BuildDynamicConfig(pause);
        _cluster.Etcd.Faults.Put(SimCluster.Prefix + "config", document);
        _cluster.World.Time.After(TimeSpan.FromSeconds(2), () =>
        {
            if (
                _isPauseRequested == pause
                && _cluster.Etcd.Find(SimCluster.Prefix + "config") is { } stored
                && stored.Value != document
            )
            {
                PutConfig(_isPauseRequested); // The operator checks the result and retries if the write was lost.
            }
        });
    }

    /// <summary>
    /// Ends a pause that has taken effect although the operator has already canceled it. This can happen if a write
    /// made while etcd had no quorum commits much later, or if an agent restores an old configuration after the DCS has
    /// lost its data.
    /// </summary>
    public void EndUnintendedPause()
    {
        if (!_isPauseRequested && IsPausedInDcs)
        {
            _cluster.World.Count("pause took effect after it was canceled");
            PutConfig(pause: false);
        }
    }

    /// <summary>Records that the settings are those which a bootstrap writes to <c>/config</c>.</summary>
    public void ResetSettings()
    {
        Timing = (_cluster.Plan.Ttl, _cluster.Plan.LoopWait, _cluster.Plan.RetryTimeout);
        CommittedTiming = (_cluster.Plan.Ttl, _cluster.Plan.LoopWait);
        _requestedSync = (_cluster.Plan.SyncMode, _cluster.Plan.IsStrict, _cluster.Plan.SyncNodeCount);
        Synchronous = (_cluster.Plan.SyncMode, _cluster.Plan.IsStrict);
        _hasFailsafeSetting = _cluster.Plan.Failsafe;
        _hasFastProfile = _cluster.Plan.HasFastProfile;
    }

    public void SelectFastProfile()
    {
        var fast = _cluster.Plan.WithFastProfile();
        Timing = (fast.Ttl, fast.LoopWait, fast.RetryTimeout);
        _hasFastProfile = true;
        LongestTtl = Math.Max(LongestTtl, fast.FallbackTtl);
        PutConfig(_isPauseRequested);
    }

    /// <summary>Sets the timing settings, and removes the fast failover profile if it is set.</summary>
    public void ChangeTiming((int Ttl, int LoopWait, int RetryTimeout) timing)
    {
        Timing = timing;
        _hasFastProfile = false;
        LongestTtl = Math.Max(LongestTtl, timing.Ttl);
        PutConfig(_isPauseRequested);
    }

    public void ToggleFailsafe()
    {
        _hasFailsafeSetting = !_hasFailsafeSetting;
        PutConfig(_isPauseRequested);
    }

    public void ChangeSynchronousMode((string Mode, bool IsStrict, int Nodes) settings)
    {
        _requestedSync = settings;
        PutConfig(_isPauseRequested);
    }

    /// <summary>Updates <see cref="Synchronous"/> and <see cref="CommittedTiming"/> from a committed change.</summary>
    public void TrackCommittedSettings(KeyChange change)
    {
        // The agents keep their settings while the key is missing.
        if (change.Path != SimCluster.Prefix + "config" || change.After is not { } key)
        {
            return;
        }

        var config = JsonNode.Parse(key.Value.Span)!;
        Synchronous = ((string?)config["synchronous_mode"] ?? "off", (bool?)config["synchronous_mode_strict"] ?? false);

        var fast = _cluster.Plan.WithFastProfile();
        var hasFastProfile = (string?)config["haagent"]?["failover_profile"] == "fast";
        CommittedTiming = hasFastProfile ? (fast.Ttl, fast.LoopWait) : ((int)config["ttl"]!, (int)config["loop_wait"]!);
    }
}
