//! The calls of the application. Each checks its arguments, and hands a command to the driver.

use std::fmt::Display;
use std::net::IpAddr;
use std::sync::Arc;

use serde::de::DeserializeOwned;

use crate::config_watch::{self, ConfigWatch, TypedWatch};
use crate::error::{Error, Result};
use crate::handle::{Handle, Lease, Reply};
use crate::machine::{Command, LocalCopies, Request, Response, Topic, Value};
use crate::model::config::{Config, Publication};
use crate::model::instance::Instance;
use crate::model::list::{InstanceList, ServicePage};
use crate::model::names::{ConfigName, ServiceName, check_group};
use crate::model::status::Status;
use crate::registration::{self, Registration};
use crate::service_watch::ServiceWatch;

/// The connection of an application to a cluster, for one namespace. Cheap to clone.
///
/// A call retries and fails over by itself until its [timeout](crate::ClientBuilder::call_timeout). All calls are cancel
/// safe, but a write that was sent may be applied. The client shuts down when its last clone, guard and watch are dropped.
/// It handles 4,096 calls at a time; further calls wait.
///
/// # When servers fail
///
/// The client begins at a random server. It fails over to the next one when the connection breaks, when a health check after 5 s of
/// silence fails, when a registration or subscription times out, and when the server keeps saying that it is unavailable. It follows
/// a redirect only to a server of its own list, and keeps its connection until it has another.
/// After a round without success it pauses for 0.1 s, doubling to 5 s.
///
/// At the new server it repeats all registrations, subscriptions and listeners. A former gRPC connection that is still open is closed
/// 2 s after that, so the instances stay listed. Meanwhile watches keep their values, and reads get the last value from memory or
/// from the snapshot. `origin()` of a list or a configuration says where it comes from. If a server denies access, the client returns
/// the error instead of a cached value.
#[derive(Clone, Debug)]
pub struct Client {
    pub(crate) handle: Arc<Handle>,
}

impl Client {
    /// Waits until a server responds. Other calls do not need this.
    ///
    /// # Errors
    /// No server has responded within the call timeout.
    pub async fn ready(&self) -> Result<()> {
        self.local_ip().await.map(drop)
    }

    /// The IP address from which this machine reaches the server. Usually the one to register.
    ///
    /// # Errors
    /// No server has responded within the call timeout.
    pub async fn local_ip(&self) -> Result<IpAddr> {
        match self.call(Request::HealthCheck).await? {
            Reply::Response(Response::Alive(ip)) => Ok(ip),
            other => Err(other.unexpected()),
        }
    }

    /// The state of the connection, and the counters.
    pub fn status(&self) -> Status {
        self.handle.status()
    }

    /// Deregisters all instances, ends all watches, writes the snapshots and closes the connection, for all clones.
    ///
    /// # Errors
    /// No server has confirmed the removals within the call timeout. The client is shut down all the same.
    pub async fn shutdown(&self) -> Result<()> {
        let result = self
            .handle
            .submit(None, |call| Command::Shutdown(Some(call)))
            .result()
            .await;
        self.handle.closed().await;
        match result {
            Ok(_) | Err(Error::Closed) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Registers an instance, and returns when a server has it. It stays registered as long as the guard lives.
    ///
    /// # Errors
    /// An argument breaks a rule, the server refuses, or none has responded. The instance is then withdrawn.
    pub async fn register(
        &self,
        service: impl Into<ServiceName>,
        instance: Instance,
    ) -> Result<Registration> {
        self.register_all(service, [instance]).await
    }

    /// Registers up to 10,000 instances under one guard. Other guards of the same service are not affected.
    ///
    /// # Errors
    /// As [`Client::register`].
    pub async fn register_all(
        &self,
        service: impl Into<ServiceName>,
        instances: impl IntoIterator<Item = Instance>,
    ) -> Result<Registration> {
        let (service, instances) = (service.into().checked()?, registration::checked(instances)?);
        let permit = self.handle.admit().await;
        let mut registration = Registration::begin(self.handle.clone(), permit, service, instances, false);
        registration.confirmed().await?;
        Ok(registration)
    }

    /// Returns at once, and registers as soon as a server responds. For services that must start during an outage.
    ///
    /// # Errors
    /// An argument breaks a rule. [`Registration::confirmed`] has the verdict of the server.
    pub fn register_in_background(
        &self,
        service: impl Into<ServiceName>,
        instances: impl IntoIterator<Item = Instance>,
    ) -> Result<Registration> {
        let (service, instances) = (service.into().checked()?, registration::checked(instances)?);
        Ok(Registration::begin(
            self.handle.clone(),
            None,
            service,
            instances,
            true,
        ))
    }

    /// Removes a persistent instance, whoever has registered it. Succeeds also if there is none.
    ///
    /// # Errors
    /// An argument breaks a rule, the server refuses, or none has responded.
    pub async fn deregister_persistent(
        &self,
        service: impl Into<ServiceName>,
        instance: Instance,
    ) -> Result<()> {
        instance.check()?;
        self.call(Request::Deregister(
            service.into().checked()?,
            instance.persistent(),
        ))
        .await
        .map(drop)
    }

    /// Asks the server for the instances of a service. An unknown service has none. For each request of your own, use
    /// [`Client::watch`] instead.
    ///
    /// # Errors
    /// The name breaks a rule, the server refuses, or none has responded and there is no copy.
    pub async fn instances(&self, service: impl Into<ServiceName>) -> Result<Arc<InstanceList>> {
        match self.query(Topic::Service(service.into().checked()?)).await? {
            Reply::Response(Response::Value(Value::List(list))) => Ok(list),
            other => Err(other.unexpected()),
        }
    }

    /// Follows the instances of a service. Returns when there is a first list. All watches of a service share one subscription.
    ///
    /// # Errors
    /// As [`Client::instances`].
    pub async fn watch(&self, service: impl Into<ServiceName>) -> Result<ServiceWatch> {
        match self.subscribe(Topic::Service(service.into().checked()?)).await? {
            (Reply::List(reader), lease) => Ok(ServiceWatch {
                reader,
                _lease: lease,
            }),
            (other, _) => Err(other.unexpected()),
        }
    }

    /// One page of the names of the services in a group. Pages count from 1.
    ///
    /// # Errors
    /// An argument breaks a rule, the server refuses, or none has responded.
    pub async fn services(&self, group: &str, page: u32, page_size: u32) -> Result<ServicePage> {
        check_group(group)?;
        // Servers compute the position in 32 bits.
        if !(1..=i32::MAX as u64).contains(&(u64::from(page) * u64::from(page_size))) {
            let rule = "page and page size must be at least 1, and their product at most 2147483647";
            return Err(Error::invalid(
                "page",
                format!("{page} of size {page_size}"),
                rule,
            ));
        }
        match self
            .call(Request::ListServices {
                group: group.into(),
                page,
                page_size,
            })
            .await?
        {
            Reply::Response(Response::Services(page)) => Ok(page),
            other => Err(other.unexpected()),
        }
    }

    /// Asks the server for a configuration. `None` if it does not exist.
    ///
    /// # Errors
    /// The name breaks a rule, the server refuses, or none has responded and there is no copy.
    pub async fn config(&self, name: impl Into<ConfigName>) -> Result<Option<Config>> {
        match self.query(Topic::Config(name.into().checked()?)).await? {
            Reply::Response(Response::Value(Value::Content(config))) => Ok(config),
            other => Err(other.unexpected()),
        }
    }

    /// Creates or replaces a configuration. One with a condition is sent only once.
    /// At Nacos, a read just after a write may still have the former content.
    ///
    /// # Errors
    /// [`Error::Conflict`] if the condition is not met. Or an argument breaks a rule, the server refuses, or none has responded.
    pub async fn publish_config(
        &self,
        name: impl Into<ConfigName>,
        content: impl Into<Publication>,
    ) -> Result<()> {
        let (name, publication) = (name.into().checked()?, content.into());
        publication.check()?;
        self.call(Request::Publish(name, publication)).await.map(drop)
    }

    /// Removes a configuration. Succeeds also if it does not exist.
    ///
    /// # Errors
    /// The name breaks a rule, the server refuses, or none has responded.
    pub async fn remove_config(&self, name: impl Into<ConfigName>) -> Result<()> {
        self.call(Request::Remove(name.into().checked()?)).await.map(drop)
    }

    /// Follows a configuration, which need not exist yet. Returns when its state is known.
    ///
    /// A server may refuse listening to a user who may read: Nacos requires a permission for the whole namespace. The client then logs a
    /// warning, counts `refused_listens`, and polls its configurations at intervals that double up to 60 s.
    ///
    /// # Errors
    /// As [`Client::config`].
    pub async fn watch_config(&self, name: impl Into<ConfigName>) -> Result<ConfigWatch> {
        match self.subscribe(Topic::Config(name.into().checked()?)).await? {
            (Reply::Config(reader), lease) => Ok(ConfigWatch {
                reader,
                _lease: lease,
            }),
            (other, _) => Err(other.unexpected()),
        }
    }

    /// Follows a configuration as a typed value. The end of the data id names the format, or else the type of the
    /// content: JSON, and with the features of these names `toml` and `yaml`.
    ///
    /// # Errors
    /// As [`Client::config`]. [`Error::NotFound`] or [`Error::BadContent`] if there is no first good value.
    pub async fn watch_config_as<T>(&self, name: impl Into<ConfigName>) -> Result<TypedWatch<T>>
    where
        T: DeserializeOwned + Send + Sync + 'static,
    {
        let name = name.into();
        self.watch_config_with(name.clone(), move |config| {
            config_watch::deserialize(&name, config)
        })
        .await
    }

    /// As [`Client::watch_config_as`], with your own parser, which may also validate.
    ///
    /// # Errors
    /// As [`Client::watch_config_as`].
    pub async fn watch_config_with<T: Send + Sync + 'static, E: Display>(
        &self,
        name: impl Into<ConfigName>,
        parser: impl Fn(&Config) -> Result<T, E> + Send + 'static,
    ) -> Result<TypedWatch<T>> {
        let name = name.into();
        let watch = self.watch_config(&name).await?;
        TypedWatch::start(name, watch, parser).await
    }

    async fn call(&self, request: Request) -> Result<Reply> {
        let permit = self.handle.admit().await;
        let command = |call| Command::Call(call, request, LocalCopies::default());
        self.handle.submit(permit, command).result().await
    }

    async fn query(&self, topic: Topic) -> Result<Reply> {
        let permit = self.handle.admit().await;
        let copies = self.handle.local_copies(&topic).await;
        let command = |call| Command::Call(call, Request::Query(topic.clone()), copies);
        let result = self.handle.submit(permit, command).result().await;
        result.map_err(|error| self.handle.explain(&topic, error))
    }

    async fn subscribe(&self, topic: Topic) -> Result<(Reply, Arc<Lease>)> {
        let permit = self.handle.admit().await;
        let copies = self.handle.local_copies(&topic).await;
        let mut pending = self
            .handle
            .submit(permit, |call| Command::Watch(call, topic.clone(), copies));
        // Created before the wait, so that a failed or cancelled call also ends its subscription.
        let lease = Arc::new(Lease {
            handle: self.handle.clone(),
            topic,
        });
        let result = pending.result().await;
        Ok((
            result.map_err(|error| self.handle.explain(&lease.topic, error))?,
            lease,
        ))
    }
}
