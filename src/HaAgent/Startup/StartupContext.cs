using HaAgent.Systemd;

namespace HaAgent.Startup;

/// <summary>The services that a startup check needs to wait and to report what it is waiting for.</summary>
internal sealed record StartupContext(ServiceStatus Service, TimeProvider Clock, ILogger Logger);
