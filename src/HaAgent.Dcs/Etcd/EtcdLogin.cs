using Etcdserverpb;
using Grpc.Core;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>The etcd requests that <see cref="EtcdLogin"/> needs.</summary>
/// <param name="Authenticate">Exchanges a user name and password for a token.</param>
/// <param name="MayLead">
/// Checks, without changing anything, that a token permits reading the cluster's keys and writing the leader key.
/// </param>
internal readonly record struct LoginCalls(
    Func<AuthenticateRequest, Task<GrpcReply<AuthenticateResponse>>> Authenticate,
    Func<string, Task<GrpcStatus>> MayLead
);

/// <summary>Holds the etcd credentials and the current auth token. Thread-safe.</summary>
/// <remarks>
/// A token becomes invalid when the user's password changes, after some minutes without use, and when the member that
/// issued it restarts. The call that detects this logs in again within its own deadline.
/// </remarks>
internal sealed class EtcdLogin(EtcdUser? user, string sectionName, EtcdNotices notices, ILogger log)
{
    private volatile EtcdUser? _user = user;
    private volatile EtcdUser? _offered;
    private volatile string? _token;
    private volatile ConfigurationException? _refused;

    /// <summary>The token for the next call; null if there is none.</summary>
    public string? Token => _token;

    public bool HasUser => (_offered ?? _user) is not null;

    /// <summary>
    /// The configuration error if etcd last rejected the credentials, or requires credentials and none are configured;
    /// otherwise null.
    /// </summary>
    public ConfigurationException? Refused => _refused;

    /// <summary>Clears <see cref="Refused"/> after a successful call.</summary>
    public void NoteAnswer() => _refused = null;

    /// <summary>Discards the token. The next call logs in again if etcd requires authentication.</summary>
    public void ForgetToken() => _token = null;

    /// <summary>
    /// Stores the credentials of a reloaded configuration. The current credentials stay in use until etcd accepts the
    /// new ones.
    /// </summary>
    /// <returns>False if the credentials have not changed.</returns>
    /// <remarks>
    /// The operator can therefore change the password in the file and in etcd in either order. A mistyped password, or
    /// a new user without a role, does not cause the loss of the lease.
    /// </remarks>
    public bool Offer(EtcdUser? reloaded)
    {
        _offered = reloaded == _user ? null : reloaded;
        return _offered is not null;
    }

    /// <summary>Logs in with the pending credentials, and switches to them if etcd accepts them.</summary>
    /// <returns>The status of the login, or null if no credentials are pending.</returns>
    public async Task<GrpcStatus?> TryOfferedAsync(LoginCalls etcd)
    {
        if (_offered is not { } offered)
        {
            return null;
        }

        var reply = await etcd.Authenticate(
            new AuthenticateRequest { Name = offered.Name, Password = offered.Password }
        );
        if (reply.Message is not { } accepted)
        {
            if (IsRefusal(reply.Status) && _user is not null)
            {
                DcsLog.UserNotTaken(log, offered.Name);
            }

            return reply.Status;
        }

        // Roles are granted to user names, so permissions are checked only if the name has changed.
        if (
            _user is { } known
            && known.Name != offered.Name
            && await etcd.MayLead(accepted.Token) is { IsOk: false } denied
        )
        {
            DcsLog.UserMayNotLead(log, offered.Name, denied.ToString());
            return denied;
        }

        (_user, _token, _offered, _refused) = (offered, accepted.Token, null, null);
        DcsLog.UserTaken(log, offered.Name);
        return reply.Status;
    }

    /// <summary>Logs in with the pending credentials, or with the current ones if etcd rejects those.</summary>
    /// <remarks>
    /// The old token is kept until a new one arrives, because a concurrent call may have just obtained it.
    /// </remarks>
    public async Task<GrpcStatus> AuthenticateAsync(LoginCalls etcd)
    {
        var tried = await TryOfferedAsync(etcd);
        var isPendingResultFinal = tried is { } status && (status.IsOk || status.Origin != GrpcOrigin.Server);
        if (_user is not { } user || isPendingResultFinal)
        {
            var outcome = tried ?? throw new InvalidOperationException("There is no user to log in.");
            NoteRefusal(outcome);
            return outcome;
        }

        var reply = await etcd.Authenticate(new AuthenticateRequest { Name = user.Name, Password = user.Password });
        _token = reply.Message?.Token ?? _token;
        if (reply.Status is { Origin: GrpcOrigin.Server, Code: StatusCode.FailedPrecondition })
        {
            // Authentication is not enabled, for example after etcd was wiped. etcd may then reject any request that
            // has a token.
            ForgetToken();
        }

        NoteRefusal(reply.Status);
        return reply.Status;
    }

    /// <summary>
    /// Returns whether the status means "authentication failed" or "user name is empty". The status code is unambiguous
    /// only in response to a login or to a request without credentials.
    /// </summary>
    private static bool IsRefusal(GrpcStatus status) =>
        status is { Origin: GrpcOrigin.Server, Code: StatusCode.InvalidArgument };

    /// <summary>Updates <see cref="Refused"/> from the status of a login. Each distinct error is logged once.</summary>
    public void NoteRefusal(GrpcStatus status)
    {
        if (!IsRefusal(status))
        {
            _refused = status.IsOk ? null : _refused;
            return;
        }

        var (name, password) = ($"{sectionName}.username", $"{sectionName}.password");
        var refused = (_offered ?? _user) is { } known
            ? new ConfigurationException(
                name,
                known.Name,
                $"etcd rejected this user name or {password}: {status}. Correct the settings, or create the user in etcd."
            )
            : new ConfigurationException(
                name,
                value: null,
                $"is not set, but etcd requires authentication: {status}. Set {name} and {password}."
            );
        _refused = refused;
        notices.Add(refused.Message);
    }
}
