using static HaAgent.Model.Findings.FindingCatalog;

namespace HaAgent.Model.Findings;

/// <summary>Declares which findings are direct symptoms of which. A test rejects a cycle.</summary>
internal static class CauseLinks
{
    /// <summary>The failed logins of the roles in <c>postgresql.authentication</c>.</summary>
    public static readonly FindingKind[] AgentLogins = [ReplicationLogin, RewindLogin, ServerLogin];

    private static readonly FindingKind[] ClientLogins = [LoginsRefused, PoolerNoServer, ClientLogin];

    private static readonly Dictionary<FindingKind, FindingKind[]> Symptoms = new()
    {
        [NoPrimary] =
        [
            QueriesFailing,
            NotStreaming,
            NotChecked,
            NoFailoverCandidate,
            ClientLogin,
            ClientAddressDown,
            ClientAddressReplica,
            HaProxyNoPrimary,
        ],
        [PrimaryWithoutLock] = [NotCandidate, MemberMissing],
        [HostDown] =
        [
            MemberUnreachable,
            MemberMissing,
            DcsServerDown,
            DcsNoQuorum,
            PoolerDown,
            HaProxyUnreachable,
            ClientAddressDown,
            UpstreamUnreachable,
        ],
        [SingleMember] = [NoSyncStandby],
        [ServerLogin] = [ClientLogin, LoginsRefused, RewindLogin, PoolerNoServer, NotChecked],
        [QueriesFailing] = [WritesStopped],
        [MemberUnreachable] =
        [
            NoPrimary,
            UpstreamUnreachable,
            PeerUnreachable,
            NoFailoverCandidate,
            SlotRetainsWal,
            CommitsBlocked,
            NoSyncStandby,
            HaProxyNoPrimary,
            ClientAddressDown,
            NotCandidate,
            NotChecked,
        ],
        [MemberMissing] =
        [
            NoPrimary,
            NoFailoverCandidate,
            SlotRetainsWal,
            CommitsBlocked,
            NoSyncStandby,
            PeerUnreachable,
        ],
        [ServerDown] =
        [
            NoPrimary,
            NotCandidate,
            NotChecked,
            SlotRetainsWal,
            CommitsBlocked,
            NoSyncStandby,
            HaProxyNoPrimary,
            ClientAddressDown,
        ],
        [ReplayPaused] = [NotStreaming, ReplicationLag, NotCandidate, CommitsBlocked],
        [NotStreaming] =
        [
            NotCandidate,
            NoFailoverCandidate,
            SlotNotReady,
            SlotRetainsWal,
            CommitsBlocked,
            NoSyncStandby,
        ],
        [ReplicationLag] = [NotCandidate],
        [NotCandidate] = [NoFailoverCandidate],
        [DcsUnreachable] = [QueriesFailing, NoPrimary, NotCandidate, ServerDown, NoFailoverCandidate],
        [DcsServerDown] = [NoFailoverCandidate],
        [DcsNoQuorum] = [DcsUnreachable],
        [DcsConnection] = [DcsUnreachable, MemberMissing, NotCandidate],
        [DcsAlarm] = [DcsUnreachable, MemberMissing, NoPrimary],
        [DcsLatency] = [DcsUnreachable],
        [ReadOnly] = [QueriesFailing, ClientLogin],
        [CommitsWaiting] = [LockQueue, ConnectionsExhausted, PoolerFull],
        [LockQueue] = [ConnectionsExhausted, PoolerFull, QueriesFailing, WritesStopped, ServerLogin, ClientLogin],
        [ConnectionsExhausted] = [PoolerFull, RewindLogin, LoginsRefused, PoolerNoServer, ServerLogin, ClientLogin],
        [RoleDisabled] = [.. AgentLogins, .. ClientLogins],
        [ConfigFileError] = [PendingRestart, StartFailed, ServerLogin],
        [ChecksumFailure] = [QueriesFailing],
        [SlotFillsDisk] = [DiskSpace, DiskFull],
        [SlotLost] = [NotStreaming, WalUnusable, ServerError],
        [ReplicationLimit] = [ServerError, ReplicationLogin, NotStreaming, RepairFailing],
        [ReplayBlocked] = [ReplicationLag, ServerError, NotStreaming, NotCandidate, CommitsBlocked],
        [ReplayDelayed] = [ReplicationLag, NotStreaming],
        [ArchiveFailing] = [DiskSpace, DiskFull],
        [UpstreamUnreachable] = [NotStreaming, ServerError, ReplicationLag, PeerUnreachable, RepairFailing],
        [ReplicationLogin] = [NotStreaming, ServerError, RepairFailing],
        [PoolerDown] = [HaProxyNoPrimary, FloatingIpNotListening, ClientAddressDown],
        [PoolerUnmanaged] = [HaProxyNoPrimary, PoolerNotFollowing],
        [PoolerNotFollowing] = [HaProxyNoPrimary, ClientAddressReplica, QueriesFailing, ClientLogin],
        [HaProxyUnreachable] = [ClientAddressDown],
        [HaProxyNoPrimary] = [ClientAddressDown],
        [HaProxyWrongServer] = [ClientAddressReplica, QueriesFailing],
        [HaProxyFull] = [ClientAddressDown],
        [FloatingIpMissing] = [ClientAddressDown, ClientAddressReplica],
        [FloatingIpNotListening] = [ClientAddressDown],
        [ClientAddressReplica] = [QueriesFailing],
        [DiskReadOnly] =
        [
            WriteFault,
            StartFailed,
            ServerDown,
            NotStreaming,
            EventJournal,
            ServerCrashed,
            ServerError,
            RepairFailing,
            ArchiveFailing,
            ServerLogin,
        ],
        [DiskFull] =
        [
            WriteFault,
            StartFailed,
            ServerDown,
            ServerError,
            NotStreaming,
            EventJournal,
            QueriesFailing,
            ServerCrashed,
            RepairFailing,
            ServerLogin,
        ],
        [CertificateExpired] =
        [
            DcsConnection,
            PeerUnreachable,
            ReplicationLogin,
            RewindLogin,
            LoginsRefused,
            ClientLogin,
        ],
        [ElectionBlocked] = [NoPrimary, NotCandidate],
        [BootstrapPaused] = [NoPrimary, ServerDown, ReplayPaused, NotCandidate, StartFailed],
        [WriteFault] =
        [
            ServerDown,
            NotCandidate,
            NotChecked,
            HaProxyNoPrimary,
            ClientAddressDown,
            PoolerFull,
            PoolerNoServer,
            ServerLogin,
            NoPrimary,
            ClientLogin,
            CommitsWaiting,
            NotStreaming,
            UpstreamUnreachable,
        ],
        [PromotionDelayed] = [NoPrimary, NotCandidate],
        [StartFailed] = [ServerDown],
        [CommitsBlocked] = [CommitsWaiting, PoolerFull],
        [NoSyncStandby] = [CommitsWaiting, NoFailoverCandidate],
        [WalSenderFrozen] = [NotStreaming],
        [RecordTooNew] = [NotCandidate, NoFailoverCandidate, ElectionBlocked, NoPrimary],
        [NewerHistory] = [ServerDown, NotStreaming, NotCandidate, WalUnusable],
        [DataUnusable] = [ServerDown, NotStreaming, NotCandidate, WalUnusable, ServerError],
        [RepairFailing] = [ServerDown, NotCandidate],
        [DcsAbandoned] = [ServerDown, NotCandidate],
        [WalUnusable] = [StartFailed, NotStreaming, ServerDown, NoFailoverCandidate],
        [ServerError] = [StartFailed, NotStreaming, ServerDown],
        [ServerCrashed] = [ServerDown],
        [LoginsRefused] = [PoolerNoServer, ClientLogin],
        [PoolerNoServer] = [ClientLogin],
        [PoolerFull] = [ClientLogin],

        // A suspended pooler can also be reported as down. The two are not linked, because a finding does not identify
        // its pooler: a pause on one pooler would hide the death of another.
        [PoolerPaused] = [ClientLogin, ClientAddressDown, HaProxyNoPrimary],
        [DnsLookup] = [DcsConnection, UpstreamUnreachable, PeerUnreachable],
    };

    public static IEnumerable<FindingKind> GetSymptoms(FindingKind cause) => Symptoms.GetValueOrDefault(cause, []);

    /// <summary>Returns how many kinds of findings can follow from a cause, directly or through others.</summary>
    public static int CountEffects(FindingKind cause)
    {
        var effects = GetSymptoms(cause).ToList();
        for (var i = 0; i < effects.Count; i++)
        {
            effects.AddRange([.. GetSymptoms(effects[i]).Except(effects)]);
        }

        return effects.Count;
    }
}
