/** The generated types of the alerting API. */
export type {
  AlertAnswer as Alert,
  CauseAnswer as Cause,
  GettableSilence as Silence,
  IncidentAnswer as Incident,
  IncidentDetailsAnswer as IncidentDetails,
  ListMeta,
  NotificationAnswer as Notification,
  ReplayAnswer as Replay,
  RuleAnswer as Rule,
  RuleGroupAnswer as RuleGroup,
  SilenceMatcher as Matcher,
  SloAnswer as Objective,
} from "../../api/schemas";

export type Labels = Record<string, string>;
