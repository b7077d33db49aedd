using HaAgent.Model.Values;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>Records which client has asked for a change.</summary>
internal interface IRequestJournal
{
    /// <summary>Attributes a coming change in the DCS, given by its subject, to a client.</summary>
    void NoteRequest(string subject, RequestOrigin origin);

    /// <summary>Records a message about an action that bypasses the HA loop.</summary>
    void RecordRequest(string message, RequestOrigin origin);
}
