using static HaAgent.Model.Findings.FindingCatalog;

namespace HaAgent.Model.Findings;

/// <summary>Declares which findings are direct symptoms of which. A test rejects a cycle.</summary>
internal static class CauseLinks
{
    /// <summary>The failed logins of the roles in <c>postgresql.authentication</c>.</summary>
    public static readonly FindingKind[] AgentLogins = [ReplicationLogin, RewindLogin, ServerLogin];

    private static readonly FindingKind[] ClientLogins = [LoginsRefused, PoolerNoServer, ClientLogin, PoolerErrors];

    private static readonly Dictionary<FindingKind, FindingKind[]> Symptoms = new()
    {
        [NoPrimary] =
        [
            WritesRefused,
            PoolerErrors,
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
        [ServerLogin] = [ClientLogin, LoginsRefused, RewindLogin, PoolerNoServer, PoolerErrors, NotChecked],
        [WritesRefused] = [WritesStopped],
        [QueriesFailing] = [WritesStopped],
        [DataCorrupt] = [WritesStopped],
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
        [MemberMissing] = [NoPrimary, NoFailoverCandidate, SlotRetainsWal, CommitsBlocked, NoSyncStandby],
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
        [DcsUnreachable] = [WritesRefused, NoPrimary, NotCandidate, ServerDown, NoFailoverCandidate],
        [DcsServerDown] = [NoFailoverCandidate],
        [DcsNoQuorum] = [DcsUnreachable],
        [DcsConnection] = [DcsUnreachable, MemberMissing, NotCandidate],
        [DcsAlarm] = [DcsUnreachable, MemberMissing, NoPrimary],
        [DcsLatency] = [DcsUnreachable],
        [ReadOnly] = [WritesRefused, ClientLogin],
        [ReadOnlyDefault] = [WritesRefused, ClientLogin],
        [CommitsWaiting] = [LockQueue, ConnectionsExhausted, PoolerClientsWaiting],
        [LockQueue] =
        [
            ConnectionsExhausted,
            IdleTransaction,
            PoolerClientsWaiting,
            QueriesFailing,
            WritesStopped,
            ServerLogin,
            ClientLogin,
        ],
        [ConnectionsExhausted] =
        [
            PoolerClientsWaiting,
            RewindLogin,
            LoginsRefused,
            PoolerNoServer,
            ServerLogin,
            ClientLogin,
        ],
        [ConnectionLimit] =
        [
            PoolerClientsWaiting,
            RewindLogin,
            LoginsRefused,
            PoolerNoServer,
            ClientLogin,
            PoolerErrors,
        ],
        [PasswordExpired] = [.. AgentLogins, .. ClientLogins],
        [RoleDisabled] = [.. AgentLogins, .. ClientLogins],
        [LibraryMissing] = [PendingRestart, StartFailed, ServerLogin],
        [IdleTransaction] = [XminHorizon, Wraparound],
        [PreparedTransaction] = [XminHorizon, Wraparound],
        [XminHorizon] = [Wraparound],
        [ChecksumFailure] = [DataCorrupt],
        [SlotFillsDisk] = [DiskSpace],
        [SlotLost] = [NotStreaming, WalRemoved, ReplicationFailed],
        [ReplicationLimit] = [ReplicationFailed, ReplicationLogin, NotStreaming, RepairFailing],
        [ReplayBlocked] = [ReplicationLag, ReplicationFailed, NotStreaming, NotCandidate, CommitsBlocked],
        [DelayedCandidate] = [ReplicationLag],
        [ReplayDelayed] = [NotStreaming],
        [ArchiveFailing] = [DiskSpace],
        [UpstreamUnreachable] = [NotStreaming, ReplicationFailed, ReplicationLag, PeerUnreachable, RepairFailing],
        [ReplicationLogin] = [NotStreaming, ReplicationFailed, RepairFailing],
        [PoolerDown] = [HaProxyNoPrimary, FloatingIpNotListening, ClientAddressDown],
        [PoolerLogin] = [HaProxyNoPrimary],
        [PoolerNotRepointed] = [PoolerNotFollowing, HaProxyNoPrimary],
        [PoolerNotFollowing] = [HaProxyNoPrimary, PoolerErrors, ClientAddressReplica, WritesRefused, ClientLogin],
        [PoolerExhaustsServer] = [ConnectionsExhausted, PoolerNoServer, PoolerClientsWaiting],
        [HaProxyUnreachable] = [ClientAddressDown],
        [HaProxyNoPrimary] = [ClientAddressDown],
        [HaProxyWrongServer] = [ClientAddressReplica, WritesRefused],
        [HaProxyFull] = [ClientAddressDown],
        [FloatingIpMissing] = [ClientAddressDown, ClientAddressReplica],
        [FloatingIpNotListening] = [ClientAddressDown],
        [ClientAddressReplica] = [WritesRefused],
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
        [DiskSpace] = [DiskFull],
        [DiskInodes] = [DiskFull],
        [DiskFull] =
        [
            WriteFault,
            StartFailed,
            ServerDown,
            ReplicationFailed,
            NotStreaming,
            EventJournal,
            QueriesFailing,
            ServerCrashed,
            ServerError,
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
            PoolerErrors,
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
            PoolerClientsWaiting,
            PoolerNoServer,
            ServerLogin,
            NoPrimary,
            ClientLogin,
            PoolerErrors,
            CommitsWaiting,
            NotStreaming,
        ],
        [PromotionDelayed] = [NoPrimary, NotCandidate],
        [StartFailed] = [ServerDown, ServerError],
        [CommitsBlocked] = [CommitsWaiting, PoolerClientsWaiting],
        [NoSyncStandby] = [CommitsWaiting, NoFailoverCandidate],
        [WalSenderFrozen] = [NotStreaming],
        [NewerHistory] = [ServerDown, NotStreaming, NotCandidate, WalMismatch],
        [DataUnusable] = [ServerDown, NotStreaming, NotCandidate, WalMismatch, ReplicationFailed],
        [RepairFailing] = [ServerDown, NotCandidate],
        [DcsAbandoned] = [ServerDown, NotCandidate],
        [WalRemoved] = [StartFailed, NotStreaming, ServerDown],
        [WalMismatch] = [NoFailoverCandidate, StartFailed, NotStreaming, ServerDown],
        [ReplicationFailed] = [StartFailed, NotStreaming, ServerDown],
        [ServerError] = [ServerDown],
        [ServerCrashed] = [ServerDown],
        [LoginsRefused] = [PoolerNoServer, PoolerErrors, ClientLogin],
        [PoolerErrors] = [ClientLogin, ClientAddressDown],
        [PoolerNoServer] = [PoolerErrors, ClientLogin],
        [PoolerClientsWaiting] = [PoolerErrors, ClientLogin],
        [PoolerPaused] = [PoolerErrors, ClientLogin],
        [PoolerSuspended] = [PoolerDown, ClientLogin, ClientAddressDown, HaProxyNoPrimary],
        [PoolerFull] = [PoolerErrors, ClientLogin],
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
