using Etcdserverpb;
using Grpc.Core;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Transport;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>The etcd requests that <see cref="EtcdLogin"/> needs.</summary>
/// <param name="Authenticate">Exchanges a user name and password for a token.</param>
/// <param name="CheckPermission">
/// Checks, without changing anything, that a token permits reading the cluster's keys and writing the leader key.
/// </param>
internal readonly record struct LoginCalls(
    Func<AuthenticateRequest, Task<GrpcReply<AuthenticateResponse>>> Authenticate,
    Func<string, Task<GrpcStatus>> CheckPermission
);

/// <summary>Holds the etcd credentials and the current auth token. Thread-safe.</summary>
/// <remarks>
/// A token becomes invalid when the user's password changes, after a few minutes without use, and when the etcd member
/// that issued it restarts. A call whose token is rejected logs in again within its own deadline.
/// </remarks>
internal sealed class EtcdLogin(EtcdUser? user, string sectionName, DcsNotices notices, ILogger log)
{
    private readonly Lock _lock = new();
    private volatile EtcdUser? _user = user;
    private volatile EtcdUser? _pendingUser;
    private volatile string? _token;
    private volatile ConfigurationException? _error;

    /// <summary>The token for the next call; null if there is none.</summary>
    public string? Token => _token;

    public bool HasUser => (_pendingUser ?? _user) is not null;

    /// <summary>
    /// The configuration error if etcd has rejected the credentials, or requires credentials and none are configured;
    /// otherwise null. A successful call clears it.
    /// </summary>
    public ConfigurationException? Error => _error;

    /// <summary>Clears <see cref="Error"/> after a successful call.</summary>
    public void ClearError() => _error = null;

    /// <summary>Discards the token. The next call logs in again if etcd requires authentication.</summary>
    public void ForgetToken() => _token = null;

    /// <summary>
    /// Stores the credentials of a reloaded configuration as pending. The current credentials stay in use until etcd
    /// accepts the new ones.
    /// </summary>
    /// <returns>Whether new credentials are now pending; false if they equal the current ones.</returns>
    /// <remarks>
    /// Because the switch is deferred, the operator can change the password in the configuration file and in etcd in
    /// either order. A mistyped password, or a new user without a role, does not cause the agent to lose its lease.
    /// </remarks>
    public bool SetPendingUser(EtcdUser? reloaded)
    {
        lock (_lock)
        {
            _pendingUser = reloaded == _user ? null : reloaded;
            return _pendingUser is not null;
        }
    }

    /// <summary>
    /// Logs in with the pending credentials, and switches to them if etcd accepts them. A different user must also have
    /// permission to access the cluster's keys.
    /// </summary>
    /// <returns>
    /// The status of the login or of the failed permission check; null if no credentials are pending.
    /// </returns>
    public async Task<GrpcStatus?> TryPendingUserAsync(LoginCalls calls)
    {
        if (_pendingUser is not { } pendingUser)
        {
            return null;
        }

        var reply = await calls.Authenticate(
            new AuthenticateRequest { Name = pendingUser.Name, Password = pendingUser.Password }
        );
        if (reply.Message is not { } accepted)
        {
            if (IsCredentialError(reply.Status) && _user is not null)
            {
                DcsLog.NewCredentialsRejected(log, pendingUser.Name);
            }

            return reply.Status;
        }

        // Roles are granted to user names, so permissions are checked only if the name has changed.
        if (
            _user is { } currentUser
            && currentUser.Name != pendingUser.Name
            && await calls.CheckPermission(accepted.Token) is { IsOk: false } denied
        )
        {
            DcsLog.NewUserLacksPermission(log, pendingUser.Name, denied.ToString());
            return denied;
        }

        lock (_lock)
        {
            // A reload during the login may have changed the configured credentials again. Those stay pending.
            var configuredUser = _pendingUser ?? _user;
            (_user, _token, _error) = (pendingUser, accepted.Token, null);
            _pendingUser = configuredUser == pendingUser ? null : configuredUser;
        }

        DcsLog.NewCredentialsAccepted(log, pendingUser.Name);
        return reply.Status;
    }

    /// <summary>
    /// Logs in with the pending credentials. Falls back to the current credentials if none are pending or etcd rejects
    /// the pending ones.
    /// </summary>
    /// <remarks>
    /// The stored token is not discarded before the login, because a concurrent call may have just obtained that token.
    /// </remarks>
    public async Task<GrpcStatus> AuthenticateAsync(LoginCalls calls)
    {
        var pendingStatus = await TryPendingUserAsync(calls);
        var isPendingResultFinal = pendingStatus is { } status && !IsRejection(status);
        if (_user is not { } user || isPendingResultFinal)
        {
            var outcome = pendingStatus ?? throw new InvalidOperationException("There is no user to log in.");
            RecordLoginStatus(outcome);
            return outcome;
        }

        var reply = await calls.Authenticate(new AuthenticateRequest { Name = user.Name, Password = user.Password });
        lock (_lock)
        {
            if (_user != user)
            {
                // A concurrent call has logged in with newer credentials, and its token is the one to use.
                return GrpcStatus.Ok;
            }

            _token = reply.Message?.Token ?? _token;
        }

        if (reply.Status is { Origin: GrpcOrigin.Server, Code: StatusCode.FailedPrecondition })
        {
            // Authentication is not enabled, for example after etcd was wiped. Discard the token, because etcd may then
            // reject any request that has one.
            ForgetToken();
        }

        RecordLoginStatus(reply.Status);
        return reply.Status;
    }

    /// <summary>Returns whether etcd has refused the request, as opposed to being unable to process it.</summary>
    private static bool IsRejection(GrpcStatus status) =>
        status is { IsOk: false, Origin: GrpcOrigin.Server }
        && EtcdErrors.Classify(status) != EtcdStatusKind.RetryOtherEndpoint;

    /// <summary>Returns whether the status means "authentication failed" or "user name is empty".</summary>
    /// <remarks>
    /// Use this method only for the response to a login or to a request without credentials. In other responses, the
    /// same status code can have other meanings.
    /// </remarks>
    private static bool IsCredentialError(GrpcStatus status) =>
        status is { Origin: GrpcOrigin.Server, Code: StatusCode.InvalidArgument };

    /// <summary>Updates <see cref="Error"/> from the status of a login. Each distinct error is logged once.</summary>
    public void RecordLoginStatus(GrpcStatus status)
    {
        if (!IsCredentialError(status))
        {
            _error = status.IsOk ? null : _error;
            return;
        }

        var (name, password) = ($"{sectionName}.username", $"{sectionName}.password");
        var error = (_pendingUser ?? _user) is { } configuredUser
            ? new ConfigurationException(
                name,
                configuredUser.Name,
                $"etcd rejected this user name or {password}: {status}. Correct the settings, or create the user in etcd."
            )
            : new ConfigurationException(
                name,
                value: null,
                $"is not set, but etcd requires authentication: {status}. Set {name} and {password}."
            );
        _error = error;
        notices.Add(error.Message);
    }
}
